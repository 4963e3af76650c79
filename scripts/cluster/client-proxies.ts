import type { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../src/client/connection/connector.js'
import {
  type ConnectOptions,
  type Connector,
  connectWith,
  type Keeper,
  type Link,
  type LinkHandlers,
  type ReadMethod,
  type Reads,
} from '../../src/client/index.js'
import { processClock } from '../../src/client/system.js'
import { random } from '../../src/platform/random.js'
import type { WatchRequest, WatchResponse } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { type Direction, TcpProxy } from './tcp-proxy.js'

/**
 * The network between clients and nodes, which can be cut. Clients use it for all connections, including those to
 * addresses that they have learned from the cluster.
 */
export class ClientProxies implements AsyncDisposable {
  /** By the address of the node. */
  readonly #proxies: ReadonlyMap<string, TcpProxy>

  private constructor(proxies: ReadonlyMap<string, TcpProxy>) {
    this.#proxies = proxies
  }

  static async to({ clientAddresses }: LocalCluster): Promise<ClientProxies> {
    const proxies = await Promise.all(clientAddresses.map((address) => TcpProxy.listen(address)))
    return new ClientProxies(new Map(proxies.map((proxy) => [proxy.target, proxy])))
  }

  /** The address at which clients reach each node through this network, by the address of the node. */
  get translation(): ReadonlyMap<string, string> {
    return new Map([...this.#proxies].map(([own, { address }]) => [own, address]))
  }

  /** `first` is the address of the node that the client tries first. */
  connect(options: ConnectOptions, first?: string): Promise<Keeper> {
    const addresses = [...this.#proxies.keys()]
    const ordered = first === undefined ? addresses : [first, ...addresses.filter((other) => other !== first)]
    return connectTranslated(ordered, this.translation, options)
  }

  delay(direction: Direction, delayMs: number): void {
    for (const proxy of this.#proxies.values()) proxy.delayMs[direction] = delayMs
  }

  cut(...directions: Direction[]): void {
    for (const proxy of this.#proxies.values()) proxy.cut(...directions)
  }

  /** Drops all data from and to the node with this address, silently. */
  isolate(address: string): void {
    this.#proxies.get(address)!.cut()
  }

  heal(): void {
    for (const proxy of this.#proxies.values()) proxy.heal()
  }

  refuse(): void {
    for (const proxy of this.#proxies.values()) proxy.refuse()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy[Symbol.asyncDispose]()))
  }
}

/** Connects a client that can reach only one node of the cluster, even if another one leads. */
export function connectOnlyTo(cluster: LocalCluster, id: number, options: ConnectOptions): Promise<Keeper> {
  const only = cluster.clientAddress(id)
  return connectTranslated(
    [only],
    new Map(cluster.clientAddresses.map((address) => [address, only])),
    options,
  )
}

function connectTranslated(
  addresses: readonly string[],
  translation: ReadonlyMap<string, string>,
  options: ConnectOptions,
): Promise<Keeper> {
  const connector = new TranslatingConnector(translation)
  return connectWith({ clock: processClock, random, connector }, addresses, options)
}

/** Replaces the addresses to which a client connects, as network address translation (NAT) does. */
class TranslatingConnector implements Connector {
  readonly #translation: ReadonlyMap<string, string>
  readonly #connector = createConnector()

  constructor(translation: ReadonlyMap<string, string>) {
    this.#translation = translation
  }

  attach(address: string, handlers: LinkHandlers): Link {
    return this.#connector.attach(this.#translated(address), handlers)
  }

  call<M extends ReadMethod>(
    address: string,
    method: M,
    request: Reads[M]['request'],
    timeoutMs: number,
  ): Promise<Reads[M]['response']> {
    return this.#connector.call(this.#translated(address), method, request, timeoutMs)
  }

  watch(address: string, request: WatchRequest, signal: AbortSignal): AsyncIterable<WatchResponse> {
    return this.#connector.watch(this.#translated(address), request, signal)
  }

  close(): void {
    this.#connector.close()
  }

  #translated(address: string): string {
    return this.#translation.get(address) ?? address
  }
}
