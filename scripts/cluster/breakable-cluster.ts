import { LocalCluster, type LocalClusterOptions } from '../../src/cli/local-cluster/local-cluster.js'
import { TcpProxy } from './tcp-proxy.js'

/** A cluster of three nodes whose network can be cut between any two of them. */
export class BreakableCluster implements AsyncDisposable {
  readonly cluster: LocalCluster
  /** By `from>to`. Each node sends on the connections that it has opened itself. */
  readonly #proxies: ReadonlyMap<string, TcpProxy>

  private constructor(cluster: LocalCluster, proxies: ReadonlyMap<string, TcpProxy>) {
    this.cluster = cluster
    this.#proxies = proxies
  }

  static async start(
    options: Pick<LocalClusterOptions, 'isSecure' | 'hasRedis'> = {},
  ): Promise<BreakableCluster> {
    const proxies = new Map<string, TcpProxy>()
    for (const from of IDS)
      for (const to of IDS) if (from !== to) proxies.set(key(from, to), await TcpProxy.listen())
    try {
      const cluster = await LocalCluster.start({
        ...options,
        peerAddressSeenBy: (from, to, address) => {
          const proxy = proxies.get(key(from, to))!
          proxy.target = address
          return proxy.address
        },
      })
      return new BreakableCluster(cluster, proxies)
    } catch (error) {
      await disposeAll(proxies)
      throw error
    }
  }

  /** Drops all data in both directions, silently. */
  cut(one: number, other: number): void {
    this.#proxies.get(key(one, other))!.cut()
    this.#proxies.get(key(other, one))!.cut()
  }

  /** Cuts the node off from all others. */
  isolate(id: number): void {
    for (const other of IDS) if (other !== id) this.cut(id, other)
  }

  heal(): void {
    for (const proxy of this.#proxies.values()) proxy.heal()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.heal()
    await this.cluster.stop()
    await disposeAll(this.#proxies)
  }
}

const IDS = [1, 2, 3]

function key(from: number, to: number): string {
  return `${from}>${to}`
}

async function disposeAll(proxies: ReadonlyMap<string, TcpProxy>): Promise<void> {
  for (const proxy of proxies.values()) await proxy[Symbol.asyncDispose]()
}
