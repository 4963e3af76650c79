import type { NodeId } from '../../../raft/index.js'
import { UnreachableError } from '../../client/errors.js'
import type { Connector, Link, LinkHandlers, Problem, RenewalChannel } from '../../client/ports.js'
import { AttachRequest, AttachResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { METHODS, type StreamingMethod, type UnaryMethod } from '../../protocol/methods.js'
import type { ClientServing } from '../../server/node.js'
import type { ServedClients } from '../../service/served-clients.js'
import { hostOf } from './peer-link.js'
import type { Process } from './process.js'
import { type CallObserver, Serving } from './serving.js'
import { type CallNetwork, SimulatedCall } from './simulated-call.js'

export interface ClientNetworkOptions extends Omit<CallNetwork, 'serving' | 'calls'> {
  readonly observer: FrameObserver
  readonly access: CallObserver
  /** A client has tried a node that is not running. */
  readonly onRefused?: () => void
}

/** Sees frames when they leave a client and when they reach it. */
export interface FrameObserver {
  sent(connection: object, frame: AttachRequest): void
  received(connection: object, frame: AttachResponse): void
  /** A client learns that a batch, which it sent at this true time, has renewed the session. */
  renewedInBatch?(session: number, sentMs: number): void
}

/** Each function ends one call of a connector. */
type CallEnders = Set<() => void>

/** From the moment at which a stopping node has sent its clients away until it closes their connections. */
const DRAIN_MS = 1_000
const DRAIN_LOOK_MS = 20

/** The network between clients and nodes. */
export class ClientNetwork {
  readonly #serving = new Map<string, Serving>()
  readonly #network: CallNetwork
  /** What stands for the connection that the sessions of a process share, by the address of the node. */
  readonly #connections = new WeakMap<Process, Map<string, object>>()

  constructor(readonly options: ClientNetworkOptions) {
    const serving = (host: string): Serving | undefined => {
      if (!this.#serving.has(host)) options.onRefused?.()
      return this.#serving.get(host)
    }
    this.#network = { ...options, serving, calls: new Set() }
  }

  /** What the clients of the node at this host connect to, in place of a gateway process. */
  apiOf(host: string, process: Process, servedClients: ServedClients): ClientServing {
    const randomKey = (): number => this.options.random.integer(1, Number.MAX_SAFE_INTEGER - 1)
    const serving = new Serving(process, servedClients, randomKey)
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
    for (const call of [...this.#network.calls]) {
      if (call.node === host) call.reset()
      else if (call.client.name === host) call.close()
    }
  }

  /** Clients that are attached to the node at this host. */
  attachedTo(host: string): number {
    return this.#serving.get(host)?.servedClients.servedStreams ?? 0
  }

  /** Resets some connections. */
  reset(which: (client: string, node: string) => boolean): void {
    for (const call of [...this.#network.calls]) if (which(call.client.name, call.node)) call.reset()
  }

  connector(client: Process): Connector {
    const open: CallEnders = new Set()
    return {
      attach: (address, handlers) => this.#attach(client, address, handlers, open),
      call: (address, method, request, timeoutMs) =>
        this.call(client, address, method, request, timeoutMs, open) as Promise<never>,
      watch: (address, request, signal) =>
        this.stream(client, address, 'watch', request, signal, open) as AsyncIterable<never>,
      close: () => {
        for (const end of [...open]) end()
      },
    }
  }

  /** One unary call. Rejects with a `Problem`, after `timeoutMs` at the latest. */
  call(
    client: Process,
    address: string,
    method: UnaryMethod,
    request: unknown,
    timeoutMs: number,
    open?: CallEnders,
  ): Promise<unknown> {
    const { requestSerialize, responseDeserialize } = METHODS[method]
    const onAnswer = this.options.access.called(this.options.identityOf(client.name), method, request)
    return new Promise((resolve, reject) => {
      const settle = (how: (answer: unknown) => void, answer: unknown): void => {
        call.close()
        timeout.cancel()
        open?.delete(end)
        onAnswer(answer)
        how(answer)
      }
      const end = (): void => settle(reject, new UnreachableError('the connector was closed'))
      const timeout = client.clock.after(timeoutMs, () =>
        settle(reject, new UnreachableError(`no reply within ${timeoutMs} ms`)),
      )
      const opening = { method, request: requestSerialize(request as never), timeoutMs }
      const call = new SimulatedCall(this.#network, client, toHost(address), opening, {
        onResponse: (response) => settle(resolve, responseDeserialize(response)),
        onClosed: (problem) => settle(reject, problem),
      })
      open?.add(end)
    })
  }

  /** The responses of a streaming call. The node sends each when the client has received the one before. Throws a `Problem`. */
  async *stream(
    client: Process,
    address: string,
    method: StreamingMethod,
    request: unknown,
    signal: AbortSignal,
    open?: CallEnders,
  ): AsyncGenerator<unknown, void, undefined> {
    const { requestSerialize, responseDeserialize } = METHODS[method]
    const onAnswer = this.options.access.called(this.options.identityOf(client.name), method, request)
    const arrived: unknown[] = []
    let problem: Problem | undefined
    let wake = (): void => undefined
    const onClosed = (cause: Problem): void => {
      if (problem === undefined) onAnswer(cause)
      problem ??= cause
      call.close()
      wake()
    }
    const opening = { method, request: requestSerialize(request as never), timeoutMs: 0 }
    const call = new SimulatedCall(this.#network, client, toHost(address), opening, {
      onResponse: (bytes) => {
        arrived.push(responseDeserialize(bytes))
        onAnswer(arrived.at(-1))
        wake()
        call.resume()
      },
      onClosed,
    })
    const end = (): void => onClosed(new UnreachableError('the watch was ended'))
    open?.add(end)
    signal.addEventListener('abort', end)
    try {
      for (;;)
        if (arrived.length > 0) yield arrived.shift()
        else if (problem !== undefined) throw problem
        else
          await new Promise<void>((resolve) => {
            wake = resolve
          })
    } finally {
      signal.removeEventListener('abort', end)
      open?.delete(end)
      end()
    }
  }

  #attach(client: Process, address: string, handlers: LinkHandlers, open: CallEnders): Link {
    const { observer } = this.options
    const opening = { method: 'attach', request: undefined, timeoutMs: 0 } as const
    const call = new SimulatedCall(this.#network, client, toHost(address), opening, {
      onResponse: (bytes) => {
        const frame = AttachResponse.decode(bytes)
        observer.received(call, frame)
        handlers.onFrame(frame)
      },
      onClosed: (problem) => {
        open.delete(close)
        handlers.onClosed(problem)
      },
    })
    const close = (): void => {
      open.delete(close)
      call.close()
    }
    const send = (frame: AttachRequest): void => {
      if (!open.has(close)) return
      observer.sent(call, frame)
      call.send(AttachRequest.encode(frame).finish())
    }
    open.add(close)
    const credential = JSON.stringify(this.options.identityOf(client.name))
    return { send, close, renewalChannel: () => this.#renewalChannel(client, address, credential) }
  }

  #renewalChannel(client: Process, address: string, credential: string): RenewalChannel {
    const { world, observer } = this.options
    const { requestSerialize, responseDeserialize } = METHODS.keepAliveSessions
    const ofClient = this.#connections.get(client) ?? new Map<string, object>()
    const connection = ofClient.get(address) ?? {}
    this.#connections.set(client, ofClient.set(address, connection))
    const renew: RenewalChannel['renew'] = (sessions, onDone) => {
      const sentMs = world.nowMs
      const opening = {
        method: 'keepAliveSessions',
        request: requestSerialize({ sessions }),
        timeoutMs: 0,
      } as const
      const call = new SimulatedCall(this.#network, client, toHost(address), opening, {
        onResponse: (bytes) => {
          const { ttlMs } = responseDeserialize(bytes)
          call.close()
          for (const [k, { id }] of sessions.entries())
            if (ttlMs[k]! > 0) observer.renewedInBatch?.(id, sentMs)
          onDone(ttlMs)
        },
        onClosed: () => onDone([]),
      })
      return () => call.close()
    }
    return { connection, credential, renew }
  }

  /** Resolves when no client is connected to this host any more, or after a moment. */
  #drained(host: string, { clock }: Process): Promise<void> {
    const endMs = clock.nowMs() + DRAIN_MS
    return new Promise((resolve) => {
      const look = (): void => {
        const isOver = ![...this.#network.calls].some(({ node }) => node === host) || clock.nowMs() >= endMs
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
