import type { NodeId } from '../../../raft/index.js'
import { Connections } from '../../client/connection/connections.js'
import { NodeConnector } from '../../client/connection/node-connector.js'
import type { ConnectionEnvironment } from '../../client/connection/transport.js'
import type { Clock } from '../../platform/clock.js'
import { randomKey } from '../../platform/random.js'
import { METHODS, type StreamingMethod, type UnaryMethod } from '../../protocol/methods.js'
import type { ClientServing } from '../../server/node-inputs.js'
import type { ServedClients } from '../../service/served-clients.js'
import { hostOf } from './peer-link.js'
import type { Process } from './process.js'
import { Serving } from './serving.js'
import { type ConnectionNetwork, SimulatedConnection } from './simulated-connection.js'

export interface ClientNetworkOptions extends Omit<ConnectionNetwork, 'serving' | 'connections'> {
  /** Called when a client tries a node that is not running. */
  readonly onRefused?: () => void
}

/** The longest that a stopping node waits for its clients to leave. */
const DRAIN_MS = 1_000
const DRAIN_LOOK_MS = 20

export class ClientNetwork {
  readonly #serving = new Map<string, Serving>()
  readonly #network: ConnectionNetwork
  readonly #connections = new WeakMap<Process, Connections>()

  constructor(readonly options: ClientNetworkOptions) {
    const serving = (host: string): Serving | undefined => {
      if (!this.#serving.has(host)) options.onRefused?.()
      return this.#serving.get(host)
    }
    this.#network = { ...options, serving, connections: new Set() }
  }

  /** Returns the node's client API, which stands in for a gateway process. */
  apiOf(host: string, process: Process, servedClients: ServedClients): ClientServing {
    const serving = new Serving(process, servedClients, () => randomKey(this.options.random.next))
    return {
      listen: async () => void this.#serving.set(host, serving),
      setServing: () => undefined,
      stop: async () => {
        this.#serving.delete(host)
        await servedClients.drain(() => this.#drained(host, process))
        this.gone(host)
      },
    }
  }

  /** Call this when the node or client at this host has ended. It breaks the host's connections. */
  gone(host: string): void {
    this.#serving.delete(host)
    for (const each of [...this.#network.connections]) {
      if (each.node === host) each.reset()
      else if (each.client.name === host) each.close()
    }
  }

  attachedTo(host: string): number {
    return this.#serving.get(host)?.servedClients.servedStreams ?? 0
  }

  clockAt(address: string): Clock | undefined {
    return this.#serving.get(toHost(address))?.servedClients.context.clock
  }

  reset(which: (client: string, node: string) => boolean): void {
    for (const each of [...this.#network.connections]) if (which(each.client.name, each.node)) each.reset()
  }

  connector(client: Process): NodeConnector {
    const connections = this.#connections.get(client) ?? new Connections(this.#environmentOf(client))
    this.#connections.set(client, connections)
    return new NodeConnector({ connections, credentials: undefined, token: '', isGrpcForced: false })
  }

  /**
   * Makes any unary call, even one that only a gateway makes. Rejects with a `Problem`, at the latest after
   * `timeoutMs`.
   */
  call(
    client: Process,
    address: string,
    method: UnaryMethod,
    request: unknown,
    timeoutMs: number,
  ): Promise<unknown> {
    return this.connector(client).call(address, method as never, request as never, timeoutMs)
  }

  /** Makes any streaming call. Throws a `Problem`. */
  stream(
    client: Process,
    address: string,
    method: StreamingMethod,
    request: unknown,
    signal: AbortSignal,
  ): AsyncIterable<unknown> {
    return this.connector(client).responses(address, method as never, request as never, signal)
  }

  #environmentOf(client: Process): ConnectionEnvironment {
    return {
      ...client.clock,
      afterInBackground: client.clock.after,
      methods: METHODS,
      openTransport: ({ address }, signal, onBroken) =>
        new Promise((resolve, reject) => {
          let fail: typeof onBroken = reject
          const connection = new SimulatedConnection(this.#network, client, toHost(address), {
            onConnected: () => {
              fail = onBroken
              resolve(connection)
            },
            onBroken: (problem) => fail(problem),
          })
          signal.addEventListener('abort', () => connection.close())
        }),
    }
  }

  /** Resolves when this host has no busy connections, or after `DRAIN_MS`. */
  #drained(host: string, { clock }: Process): Promise<void> {
    const endMs = clock.nowMs() + DRAIN_MS
    return new Promise((resolve) => {
      const look = (): void => {
        const isOver =
          ![...this.#network.connections].some(({ node, isIdle }) => node === host && !isIdle) ||
          clock.nowMs() >= endMs
        if (isOver) resolve()
        else clock.after(DRAIN_LOOK_MS, look)
      }
      look()
    })
  }
}

export function addressOf(id: NodeId): string {
  return `${hostOf(id)}:7001`
}

function toHost(address: string): string {
  return address.slice(0, address.indexOf(':'))
}
