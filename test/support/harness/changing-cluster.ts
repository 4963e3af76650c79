import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { addNodeCertificates } from '../../../src/cli/certificates/certificates.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster, type LocalClusterOptions } from '../../../src/cli/local-cluster/local-cluster.js'
import { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import type { ResponseOf } from '../../../src/protocol/methods.js'
import { runCli } from './cli.js'
import { eventually } from './eventually.js'
import { initNode } from './init.js'
import type { Ended } from './program.js'

export type ListedMembers = ResponseOf<'listMembers'>

export interface NewcomerOptions {
  /** The id of the cluster by default. */
  readonly clusterId?: string
  /** It has the permission to found a cluster of its own. */
  readonly founds?: boolean
}

/** A node that was not one of the first members. */
export interface Newcomer {
  readonly node: NodeProcess
  readonly peer: string
  readonly client: string
}

const AGREED_MS = 20_000

/** A cluster of three nodes that others join and leave, by the command line, as an operator would. */
export class ChangingCluster implements AsyncDisposable {
  readonly original: LocalCluster
  /** For every node. */
  readonly #storage: Pick<LocalClusterOptions, 'checkpointMiB'>
  readonly #newcomers = new Map<number, Newcomer>()
  /** The addresses for the command line. */
  addresses: string

  private constructor(original: LocalCluster, storage: Pick<LocalClusterOptions, 'checkpointMiB'>) {
    this.original = original
    this.#storage = storage
    this.addresses = original.addresses
  }

  static async start(
    options: Pick<LocalClusterOptions, 'checkpointMiB' | 'isSecure'> = {},
  ): Promise<ChangingCluster> {
    const { isSecure: _, ...storage } = options
    return new ChangingCluster(await LocalCluster.start(options), storage)
  }

  node(id: number): NodeProcess {
    return this.#newcomers.get(id)?.node ?? this.original.node(id)
  }

  /** Starts a node whose configuration has no other node. */
  async newcomer(
    id: number,
    { clusterId = 'local', founds = false }: NewcomerOptions = {},
  ): Promise<Newcomer> {
    const { directory } = this.original
    const [peer, client] = (await freeAddresses(2)) as [string, string]
    const configFile = join(directory, `node-${id}.yaml`)
    const tls = this.original.tls === '' ? undefined : join(directory, `certs/nodes/${id}`)
    const entry = { id, peer, client, tls, data: join(directory, `data-${id}`) }
    await writeFile(
      configFile,
      stringify({ cluster: { id: clusterId }, nodes: [entry], storage: this.#storage }),
    )
    if (tls !== undefined) await addNodeCertificates(configFile, id, join(directory, 'certs'))
    if (founds) await initNode(configFile, id)
    const node = new NodeProcess({ id, configFile, logFile: join(directory, `node-${id}.log`) })
    const newcomer = { node, peer, client }
    this.#newcomers.set(id, newcomer)
    await node.start()
    return newcomer
  }

  /** Runs `lockkeeper` with these arguments, which must succeed. */
  async operate(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(...args)
    assert.equal(code, 0, `lockkeeper ${args.join(' ')}: ${stderr}`)
    return stdout
  }

  attempt(...args: string[]): Promise<Ended> {
    return runCli(['--tls', this.original.tls, ...args, '--connect', this.addresses])
  }

  /** Starts a node, and makes it a voter. */
  async join(id: number): Promise<Newcomer> {
    const newcomer = await this.newcomer(id)
    await this.operate('members', 'add', String(id), newcomer.peer, newcomer.client)
    return newcomer
  }

  async members(): Promise<ListedMembers> {
    return JSON.parse(await this.operate('members', '--json')) as ListedMembers
  }

  /** Resolves when exactly these nodes are voters, and there are no learners. */
  async voters(...ids: number[]): Promise<ListedMembers> {
    return await eventually(`the members are ${ids}`, AGREED_MS, async () => {
      const seen = await this.members()
      const voters = seen.members.filter(({ voter }) => voter).map(({ id }) => id)
      return String(voters) === String(ids) && seen.members.length === ids.length ? seen : undefined
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const newcomers = [...this.#newcomers.values()].map(({ node }) => node)
    await Promise.all(newcomers.map((node) => node.stop()))
    await this.original.stop()
  }
}
