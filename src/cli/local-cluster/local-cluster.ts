import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { createConnector } from '../../client/connection/connector.js'
import type { NodeConnector } from '../../client/connection/node-connector.js'
import { type NodeInfo, toNodeInfo } from '../../client/reading/info.js'
import { permitFounding } from '../../cluster/recovery/new-directory.js'
import { FEATURE_LEVEL } from '../../machine/cluster/feature-level.js'
import { type ConfiguredNode, DEFAULT_STORAGE, type NodeConfig } from '../../platform/config/config.js'
import type { LogLevel } from '../../platform/log/logger.js'
import { numberOf } from '../../platform/member-id.js'
import { initCertificates } from '../certificates/certificates.js'
import { freeAddresses } from './free-ports.js'
import { NodeProcess } from './node-process.js'

export interface LocalClusterOptions {
  /** The number of nodes; 3 by default. */
  readonly nodes?: number
  /** Each node's 'host:port' for clients; free ports by default. */
  readonly clientAddresses?: readonly string[]
  readonly clusterId?: string
  /** The size of the log between two checkpoints; 2 by default. */
  readonly checkpointMiB?: number
  /** The setting `clients.renewalsPerSecondMax` of each node. */
  readonly renewalsPerSecondMax?: number
  readonly timing?: Partial<NodeConfig['timing']>
  /** Enables TLS and access control. Clients then connect with `LocalCluster.tls`. */
  readonly isSecure?: boolean
  readonly hasRedis?: boolean
  readonly logLevel?: LogLevel
  /** Each node's limit of open files; inherited by default. */
  readonly descriptorsMax?: number
  /** Returns the address at which node `from` reaches node `to`, so that a test can insert a proxy. */
  readonly peerAddressSeenBy?: (from: number, to: number, address: string) => string
}

const STATUS_MS = 1_000
const TIMEOUT_MS = 20_000
const POLL_MS = 20

/**
 * A cluster of real processes on this machine, for demos, benchmarks and tests. It uses free ports and a
 * temporary directory, which `stop` removes.
 */
export class LocalCluster {
  readonly directory: string
  readonly nodes: readonly NodeProcess[]
  /** Each node's 'host:port' for clients, in the order of `nodes`. Node ids start at 1. */
  readonly clientAddresses: readonly string[]
  readonly peerAddresses: readonly string[]
  readonly adminAddresses: readonly string[]
  /** Empty without the option `hasRedis`. */
  readonly redisAddresses: readonly string[]
  /** The directory of the admin client's credentials, or '' without TLS. */
  readonly tls: string
  readonly #connector: NodeConnector

  private constructor(
    directory: string,
    nodes: readonly NodeProcess[],
    members: readonly Pick<ConfiguredNode, 'client' | 'peer' | 'admin' | 'redis'>[],
    tls: string,
  ) {
    this.tls = tls
    this.#connector = createConnector(tls, '')
    this.directory = directory
    this.nodes = nodes
    this.clientAddresses = members.map(({ client }) => client)
    this.peerAddresses = members.map(({ peer }) => peer)
    this.adminAddresses = members.map(({ admin }) => admin!)
    this.redisAddresses = members.flatMap(({ redis }) => redis ?? [])
  }

  /** Resolves when all nodes are ready and there is a leader. */
  static async start(options: LocalClusterOptions = {}): Promise<LocalCluster> {
    const cluster = await LocalCluster.create(options)
    try {
      await Promise.all(cluster.nodes.map((node) => node.start()))
      // Wait for the feature level, which rises only when the leader has heard from every node.
      await cluster.#waitFor('the cluster has all its features', async () => {
        const status = await cluster.status((await cluster.leader()).id)
        return status?.featureLevel === FEATURE_LEVEL || undefined
      })
      return cluster
    } catch (error) {
      await cluster.stop()
      throw error
    }
  }

  /** Writes the configuration files and does the work of `lockkeeper init`, but starts no node. */
  static async create(options: LocalClusterOptions = {}): Promise<LocalCluster> {
    const { nodes: count = 3, clusterId = 'local', peerAddressSeenBy = (_, __, address) => address } = options
    const { checkpointMiB = DEFAULT_STORAGE.checkpointMiB, logLevel = 'info', descriptorsMax } = options
    const { isSecure = false, renewalsPerSecondMax, timing } = options
    const clients = renewalsPerSecondMax && { renewalsPerSecondMax }
    const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
    const addresses = await freeAddresses(3 * count)
    const clientAddresses = options.clientAddresses ?? addresses.slice(2 * count)
    const redisAddresses = await freeAddresses(options.hasRedis ? count : 0)
    const members = Array.from({ length: count }, (_, k) => ({
      id: k + 1,
      peer: addresses[k]!,
      client: clientAddresses[k]!,
      admin: addresses[count + k]!,
      ...(options.hasRedis ? { redis: redisAddresses[k]! } : {}),
      data: dataDirectory(directory, k + 1),
      ...(isSecure ? { tls: join(directory, `certs/nodes/${k + 1}`) } : {}),
    }))
    const cluster = { id: clusterId, tokensFromClock: false }
    const nodes: NodeProcess[] = []
    for (const { id, data } of members) {
      const seen = members.map((member) => {
        const peer = member.id === id ? member.peer : peerAddressSeenBy(id, member.id, member.peer)
        return { ...member, peer }
      })
      const configFile = join(directory, `node-${id}.yaml`)
      await writeFile(
        configFile,
        stringify({ cluster, nodes: seen, timing, storage: { checkpointMiB }, clients }),
      )
      await permitFounding({ data, clusterId, id, nodes: members })
      const logFile = join(directory, `node-${id}.log`)
      const limits = descriptorsMax === undefined ? {} : { descriptorsMax }
      nodes.push(new NodeProcess({ id, configFile, logFile, logLevel, ...limits }))
    }
    const tls = isSecure
      ? await initCertificates(join(directory, 'node-1.yaml'), join(directory, 'certs'))
      : ''
    return new LocalCluster(directory, nodes, members, tls)
  }

  /** The client addresses in the format of `connect()`. */
  get addresses(): string {
    return this.clientAddresses.join(',')
  }

  node(id: number): NodeProcess {
    const node = this.nodes[id - 1]
    if (node === undefined) throw new Error(`there is no node ${id}`)
    return node
  }

  clientAddress(id: number): string {
    return this.clientAddresses[id - 1]!
  }

  dataDirectory(id: number): string {
    return dataDirectory(this.directory, id)
  }

  /** Resolves with undefined if the node does not reply within a second. */
  async status(id: number): Promise<NodeInfo | undefined> {
    try {
      return toNodeInfo(await this.#connector.call(this.clientAddress(id), 'getStatus', {}, STATUS_MS))
    } catch {
      return undefined
    }
  }

  /**
   * Resolves with the leader once a majority follows it. Asks only the nodes in `among`, so that unreachable
   * ones can be left out.
   */
  async leader(among: readonly NodeProcess[] = this.nodes): Promise<NodeProcess> {
    return await this.#waitFor('there is a leader', async () => {
      const running = among.filter(({ isRunning }) => isRunning)
      const statuses = await Promise.all(running.map(({ id }) => this.status(id)))
      return running.find((node) => {
        // Compare node numbers, because the node may have rejoined as a new incarnation.
        const isNode = (member?: number): boolean => member !== undefined && numberOf(member) === node.id
        const followers = statuses.filter((status) => isNode(status?.topology?.leaderId))
        const leads = statuses.some((status) => isNode(status?.nodeId) && status?.role === 'leader')
        return leads && followers.length > this.nodes.length / 2
      })
    })
  }

  /**
   * Resolves with the leader when all nodes follow it and have applied all entries that were committed at the
   * time of the call.
   */
  async settled(): Promise<NodeProcess> {
    const { id } = await this.leader()
    const { commitIndex = 0 } = (await this.status(id)) ?? {}
    return await this.#waitFor('all nodes have caught up', async () => {
      const statuses = await Promise.all(this.nodes.map((node) => this.status(node.id)))
      const [leader = 0, ...others] = new Set(statuses.map((status) => status?.topology?.leaderId))
      const haveAll = statuses.every((status) => status !== undefined && status.appliedIndex >= commitIndex)
      const agree = haveAll && others.length === 0
      return agree ? this.nodes.find((node) => node.id === numberOf(leader)) : undefined
    })
  }

  others(id: number): readonly NodeProcess[] {
    return this.nodes.filter((node) => node.id !== id)
  }

  async #waitFor<T>(what: string, probe: () => Promise<T | undefined>): Promise<T> {
    const endMs = performance.now() + TIMEOUT_MS
    while (performance.now() < endMs) {
      const result = await probe()
      if (result !== undefined) return result
      await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    }
    const outputs = this.nodes.map((node) => `--- node ${node.id}\n${node.output().slice(-2_000)}`)
    throw new Error(`timed out after ${TIMEOUT_MS} ms. Expected: ${what}\n${outputs.join('\n')}`)
  }

  async stop(): Promise<void> {
    this.#connector.close()
    await Promise.all(this.nodes.map((node) => node.stop()))
    await rm(this.directory, { recursive: true, force: true })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}

function dataDirectory(directory: string, id: number): string {
  return join(directory, `data-${id}`)
}
