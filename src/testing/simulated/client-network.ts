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
  /** A client has tried a node that is not running. */
  readonly onRefused?: () => void
}

/** From the moment at which a stopping node has sent its clients away until it closes their connections. */
const DRAIN_MS = 1_000
const DRAIN_LOOK_MS = 20

/** The network between clients and nodes. */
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

  /** What the clients of the node at this host connect to, in place of a gateway process. */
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

  /** The process at this host has ended, a node's or a client's: its connections are reset. */
  gone(host: string): void {
    this.#serving.delete(host)
    for (const each of [...this.#network.connections]) {
      if (each.node === host) each.reset()
      else if (each.client.name === host) each.close()
    }
  }

  /** Clients that are attached to the node at this host. */
  attachedTo(host: string): number {
    return this.#serving.get(host)?.servedClients.servedStreams ?? 0
  }

  /** The clock of the node at this address, if it serves. */
  clockAt(address: string): Clock | undefined {
    return this.#serving.get(toHost(address))?.servedClients.context.clock
  }

  /** Resets some connections. */
  reset(which: (client: string, node: string) => boolean): void {
    for (const each of [...this.#network.connections]) if (which(each.client.name, each.node)) each.reset()
  }

  /** The connectors of a process share its connections. */
  connector(client: Process): NodeConnector {
    const connections = this.#connections.get(client) ?? new Connections(this.#environmentOf(client))
    this.#connections.set(client, connections)
    return new NodeConnector({ connections, credentials: undefined, token: '', isGrpcForced: false })
  }

  /** Any unary call, also one that only a gateway makes. Rejects with a `Problem`, after `timeoutMs` at the latest. */
  call(
    client: Process,
    address: string,
    method: UnaryMethod,
    request: unknown,
    timeoutMs: number,
  ): Promise<unknown> {
    return this.connector(client).call(address, method as never, request as never, timeoutMs)
  }

  /** The same for a streaming call. Throws a `Problem`. */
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

  /** Resolves when no client is connected to this host any more, or after a moment. */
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
