import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { stringify } from 'yaml'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { initCertificates } from '../../../src/cli/certificates/certificates.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { type ConnectOptions, connect, type Keeper } from '../../../src/client/index.js'
import { Operator } from '../../../src/client/reading/operator.js'
import type { ConfiguredNode } from '../../../src/platform/config/config.js'
import { Cli } from './cli.js'
import { eventually } from './eventually.js'
import { initNode } from './init.js'
import type { Ended } from './program.js'

const POLL_MS = 150
export const ALL = [1, 2, 3]
export const TIMEOUT_MS = 120_000

export interface SiteOptions {
  readonly tls?: boolean
  /** Nodes listen at addresses that nobody else knows, as in containers with published ports. */
  readonly listenApart?: boolean
  /** The temporary directory can't be written. */
  readonly readOnly?: boolean
}

export interface Start {
  /** The nodes in its configuration file; all by default. */
  readonly listed?: readonly number[]
  /** The node has the permission to found a cluster. */
  readonly init?: boolean
}

/** Three machines, on which a test runs `lockkeeper` as an operator would: each start has its own file. */
export class Site implements AsyncDisposable {
  readonly #running = new Map<number, Cli>()
  readonly #started: Cli[] = []
  #tls = ''

  private constructor(
    readonly directory: string,
    readonly nodes: readonly ConfiguredNode[],
    readonly proxies: readonly TcpProxy[],
    readonly options: SiteOptions,
  ) {}

  static async create(options: SiteOptions = {}): Promise<Site> {
    const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-site-'))
    const inner = await freeAddresses(2 * ALL.length)
    const proxies = options.listenApart ? await Promise.all(inner.map((each) => TcpProxy.listen(each))) : []
    const outer = options.listenApart ? proxies.map(({ address }) => address) : inner
    const pair = (addresses: string[], id: number) => ({
      peer: addresses[id - 1]!,
      client: addresses[id + 2]!,
    })
    const nodes = ALL.map((id) => ({
      id,
      ...pair(outer, id),
      data: join(directory, `data-${id}`),
      ...(options.listenApart ? { listen: pair(inner, id) } : {}),
      ...(options.tls ? { tls: join(directory, `certs/nodes/${id}`) } : {}),
    }))
    const site = new Site(directory, nodes, proxies, options)
    if (options.tls) site.#tls = await initCertificates(await site.file(1), join(directory, 'certs'))
    return site
  }

  node(id: number): ConfiguredNode {
    return this.nodes[id - 1]!
  }

  get addresses(): string[] {
    return this.nodes.map(({ client }) => client)
  }

  /** Writes the configuration file of node `id`. */
  async file(id: number, listed: readonly number[] = ALL): Promise<string> {
    const file = join(this.directory, `node-${id}.yaml`)
    await writeFile(
      file,
      stringify({ cluster: { id: 'site' }, nodes: listed.map((each) => this.node(each)) }),
    )
    return file
  }

  /** Resolves when the node is ready. */
  async serve(id: number, { listed, init = false }: Start = {}): Promise<Cli> {
    const file = await this.file(id, listed)
    if (init) await initNode(file, id)
    const cli = this.#cli(['serve', '--config', file, '--node', `${id}`])
    this.#running.set(id, cli)
    return await this.#until(`node ${id} is ready`, () => (cli.lines.length > 0 ? cli : undefined))
  }

  async kill(...ids: number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#running.get(id)?.[Symbol.asyncDispose]()))
  }

  async empty(id: number): Promise<void> {
    await rm(this.node(id).data, { recursive: true })
  }

  run(...args: string[]): Promise<Ended> {
    return this.#cli(args).ended(TIMEOUT_MS)
  }

  connect(addresses = this.addresses, options: ConnectOptions = {}): Promise<Keeper> {
    return connect(addresses, { tls: this.#tls, connectTimeoutMs: TIMEOUT_MS, ...options })
  }

  /** Resolves with the members, by the leader of nodes 2 and 3, when they are three connected voters that include `expected`. */
  async voters(...expected: number[]): Promise<number[]> {
    using operator = new Operator(this.addresses.slice(1), this.#tls)
    const whole = async () => {
      const { members, changing } = await operator.members(TIMEOUT_MS)
      const ids = members.filter(({ voter, connected }) => voter && connected).map(({ id }) => id)
      const areAll = ids.length === ALL.length && members.length === ALL.length && !changing
      if (areAll && expected.every((id) => ids.includes(id))) return ids
      return await sleep(POLL_MS, undefined)
    }
    return await this.#until(`there are three voters, with ${expected}`, whole)
  }

  /** Adds a node that waits to the cluster of node 1, as a voter. */
  async add(id: number): Promise<void> {
    using operator = new Operator([this.node(1).client], this.#tls)
    const { peer, client } = this.node(id)
    // Both changes may be repeated.
    const change = async () => {
      await operator.change('addMember', { id, peerAddress: peer, clientAddress: client }, () => false)
      await operator.change('promoteMember', { id }, () => false)
      return true
    }
    await this.#until(`node ${id} is a voter`, () => change().catch(() => sleep(POLL_MS, undefined)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#started, ...this.proxies].map((each) => each[Symbol.asyncDispose]()))
    await rm(this.directory, { recursive: true, force: true })
  }

  #until<T>(what: string, probe: () => T | undefined | Promise<T | undefined>): Promise<T> {
    return eventually(what, TIMEOUT_MS, probe).catch((error) => {
      const logs = [...this.#running].map(([id, { stderr }]) => `--- node ${id}\n${stderr.slice(-3_000)}`)
      throw new Error(`${error}\n${logs.join('\n')}`)
    })
  }

  #cli(args: readonly string[]): Cli {
    // Nothing can be created below a file, not even by root.
    const temporary = this.options.readOnly ? { TMPDIR: '/dev/null/tmp' } : {}
    const cli = new Cli(args, {
      LOCKKEEPER_TLS: this.#tls,
      LOCKKEEPER_ADDRESSES: `${this.addresses}`,
      ...temporary,
    })
    this.#started.push(cli)
    return cli
  }
}
