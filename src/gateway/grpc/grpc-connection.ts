import type { ConnectionInjector, Metadata } from '@grpc/grpc-js'
import type { LineLogger } from '../../platform/log/logger.js'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { CALLER_LEFT } from '../../protocol/refusal.js'
import { ClientConnection } from '../admission/client-connection.js'
import type { CallRelay } from '../admission/relay.js'
import { IncompleteMessages } from './incomplete-messages.js'

/**
 * Node.js closes an HTTP/2 connection, with all its calls, after a burst of 1,000 cancelled calls or more
 * than 33 a second. Well before that, the gateway sends GOAWAY.
 */
const CANCELLATIONS = { burst: 400, perMs: 33 / 1_000 } as const

interface Pausable {
  pause(): void
  resume(): void
}

export class GrpcConnection {
  readonly accepted: AcceptedConnection
  readonly client: ClientConnection
  readonly incomplete: IncompleteMessages
  /**
   * Each call's write deadline, keyed by its metadata. It is set on arrival, because the call may wait long
   * for the pacer.
   */
  readonly writeDeadlines = new WeakMap<Metadata, number>()
  readonly #logger: LineLogger
  readonly #streams = new Set<Pausable>()
  /** Undefined once GOAWAY has been sent. */
  #injector: ConnectionInjector | undefined
  /** The reference count of `client`: one for the socket, and one for each `outlast` in progress. */
  #clientUsers = 1
  #isPaused = false
  #cancellations = 0
  #cancelledAtMs = 0

  /** `injector` must serve only this connection, so that it can be drained separately. */
  constructor(
    relay: CallRelay,
    accepted: AcceptedConnection,
    injector: ConnectionInjector,
    logger: LineLogger,
  ) {
    this.accepted = accepted
    this.client = new ClientConnection(relay, accepted, {
      callsMax: NODE_LIMITS.grpcCallsMax,
      onPaused: (isPaused) => this.#setPaused(isPaused),
    })
    this.incomplete = new IncompleteMessages(accepted)
    this.#injector = injector
    this.#logger = logger
    accepted.onDrain = () => this.#drain()
    accepted.socket.once('close', () => {
      this.#releaseClient()
      this.#drain()
    })
    // gRPC clients connect before they have a call. Mark the connection as used, so that only the idle
    // timeout applies.
    accepted.retain()
    accepted.release()
    injector.injectConnection(accepted.socket)
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Keeps `client` open until `work` has settled, even if the socket closes. */
  async outlast<T>(work: () => Promise<T>): Promise<T> {
    if (this.#clientUsers === 0) throw CALLER_LEFT
    this.#clientUsers++
    try {
      return await work()
    } finally {
      this.#releaseClient()
    }
  }

  #releaseClient(): void {
    if (--this.#clientUsers === 0) this.client.close()
  }

  /** Pauses the stream whenever the connection is paused, until the returned function is called. */
  pace(stream: Pausable): () => void {
    this.#streams.add(stream)
    if (this.#isPaused) stream.pause()
    return () => this.#streams.delete(stream)
  }

  /**
   * Calls `deliver` now, or when the connection is no longer paused. Until then, the request counts as
   * buffered.
   */
  admit({ length }: Buffer, deliver: () => void): void {
    if (!this.#isPaused) return deliver()
    this.accepted.heldBytes += length
    const stopPacing = this.pace({
      pause: () => undefined,
      resume: () => {
        stopPacing()
        this.accepted.heldBytes -= length
        deliver()
      },
    })
  }

  /** Called when the client cancels a call, or its deadline passes. */
  onCancelled(): void {
    if (this.#injector === undefined || this.accepted.socket.destroyed) return
    const nowMs = performance.now()
    const forgiven = (nowMs - this.#cancelledAtMs) * CANCELLATIONS.perMs
    this.#cancellations = Math.max(0, this.#cancellations - forgiven) + 1
    this.#cancelledAtMs = nowMs
    if (this.#cancellations < CANCELLATIONS.burst) return
    this.#logger.warn(
      { reason: 'many cancelled calls', client: this.accepted.key },
      'a client is asked to use a new connection; its calls in progress continue',
    )
    this.#drain()
  }

  #setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    for (const stream of this.#streams)
      if (isPaused) stream.pause()
      else stream.resume()
  }

  /** Sends GOAWAY. The connection ends with its last call. */
  #drain(): void {
    this.#injector?.destroy()
    this.#injector = undefined
  }
}
