import { setTimeout as sleep } from 'node:timers/promises'
import { Fifo } from '../../collections/fifo.js'
import { systemClock } from '../../platform/clock.js'
import {
  KEY_CALLS,
  type KeysSnapshot,
  type SwapRequest,
  type WatchKeysRequest,
} from '../../protocol/key-calls.js'
import type { RequestTo, ResponseOf, UnaryMethod } from '../../protocol/methods.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { CALLER_LEFT, RefusalError } from '../../protocol/refusal.js'
import { MergedSwaps } from '../admission/merged-swaps.js'
import type { GrpcConnection } from '../grpc/grpc-connection.js'
import { ETCD_ERRORS, isRefusedAs } from './etcd-error.js'
import type { KeyCore } from './key-core.js'

/**
 * Watches may use only part of a connection's calls, which leaves room for the releases that they wait for.
 */
const WATCHES_MAX = (NODE_LIMITS.grpcCallsMax * 3) / 4
const TOO_MANY_WATCHES = new RefusalError(
  'LIMIT',
  `${WATCHES_MAX} watches and waiting locks on one connection; end some, or use another client`,
)

const WRITES: ReadonlySet<UnaryMethod> = new Set(['swap', 'grantLease', 'revokeLease'] as const)

/** A merged swap has no timeout, so only calls with at least this much time left are merged. */
const MERGED_TIMEOUT_MS_MIN = 15_000

/** The mean pause of `keepTrying`. It has jitter, because thousands of waiters may have failed together. */
const RETRY_MS = 1_000

interface EtcdCallTerms {
  /** The client's token, or ''. */
  readonly token: string
  readonly writeDeadlineMs: number
  /** Returns the timeout for a call to the core that starts now: see `CallOpening`. */
  readonly timeoutMs: () => number
  /** The client wants its watches to end when the node has no leader. */
  readonly needsLeader: boolean
  readonly outlastsClient?: boolean
}

/**
 * Limits one connection's concurrent calls. Excess calls wait, because etcd clients don't retry a refused
 * write. The HTTP/2 stream limit bounds the queue.
 */
class CallTurns {
  watches = 0
  /** The batcher for acquires and releases. It is replaced when a call has a different token. */
  merged: { readonly authorization: string; readonly swaps: MergedSwaps } | undefined
  #calls = 0
  readonly #waiting = new Fifo<() => void>()

  /** Returns a promise to wait for, or undefined if the call may begin at once. `end` must follow. */
  begin(): Promise<void> | undefined {
    if (this.#calls++ < NODE_LIMITS.grpcCallsMax) return undefined
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  end(): void {
    this.#calls--
    this.#waiting.shift()?.()
  }
}

const turnsByConnection = new WeakMap<GrpcConnection, CallTurns>()

/**
 * Calls the core on behalf of one etcd call, with its client's identity and within its connection's limits.
 */
export class ConnectedCore implements KeyCore {
  readonly #connection: GrpcConnection
  readonly #terms: EtcdCallTerms
  readonly #turns: CallTurns
  /**
   * The deadline for writes. It restarts after each wait for a lock, and for each attempt to undo a write.
   */
  #deadlineMs: number

  constructor(connection: GrpcConnection, terms: EtcdCallTerms) {
    this.#connection = connection
    this.#terms = terms
    this.#turns = turnsByConnection.get(connection) ?? new CallTurns()
    turnsByConnection.set(connection, this.#turns)
    this.#deadlineMs = terms.writeDeadlineMs
  }

  #renewDeadline(): void {
    this.#deadlineMs = this.#connection.client.relay.deadlines.next()
  }

  get label(): string {
    return `etcd client at ${this.#connection.accepted.key}`
  }

  get isEncrypted(): boolean {
    return this.#connection.accepted.isEncrypted
  }

  get #authorization(): string {
    return this.#terms.token === '' ? '' : `Bearer ${this.#terms.token}`
  }

  withToken(token: string): ConnectedCore {
    return new ConnectedCore(this.#connection, { ...this.#terms, token })
  }

  /**
   * Runs work that must be able to undo its writes after the client has left. Neither the client's deadline
   * nor a disconnect cancels its calls.
   */
  outlastClient<T>(work: (core: KeyCore) => Promise<T>): Promise<T> {
    const terms = { ...this.#terms, timeoutMs: () => 0, outlastsClient: true }
    return this.#connection.outlast(() => work(new ConnectedCore(this.#connection, terms)))
  }

  /** Must be called within `outlastClient`. */
  async keepTrying(attempt: () => Promise<boolean>): Promise<void> {
    const succeeds = (): Promise<boolean> => {
      this.#renewDeadline()
      return attempt()
    }
    if (await succeeds()) return
    void this.#connection.outlast(async () => {
      do await sleep(RETRY_MS * (0.5 + Math.random()), undefined, { ref: false })
      while (!(await succeeds()))
    })
  }

  /** Outside `outlastClient`, the promise may never settle if the connection closes. */
  async call<M extends UnaryMethod>(method: M, request: RequestTo<M>): Promise<ResponseOf<M>> {
    const { client, accepted } = this.#connection
    const turn = this.#turns.begin()
    try {
      if (turn !== undefined) await turn
      if (accepted.socket.destroyed && !this.#terms.outlastsClient) throw CALLER_LEFT
      const timed = WRITES.has(method) ? { ...request, deadlineMs: this.#deadlineMs } : request
      const timeoutMs = this.#terms.timeoutMs()
      if ((timed as SwapRequest).isTentative && (timeoutMs === 0 || timeoutMs >= MERGED_TIMEOUT_MS_MIN))
        return (await this.#mergedSwaps.swap(timed as SwapRequest)) as ResponseOf<M>
      return await client.call(method, timed, this.#authorization, timeoutMs)
    } finally {
      this.#turns.end()
    }
  }

  get #mergedSwaps(): MergedSwaps {
    const [{ client }, turns, authorization] = [this.#connection, this.#turns, this.#authorization]
    if (turns.merged?.authorization !== authorization) {
      const swaps = new MergedSwaps(
        (request) => client.call('swap', request, authorization),
        systemClock.soon,
      )
      turns.merged = { authorization, swaps }
    }
    return turns.merged.swaps
  }

  async *watch(query: WatchKeysRequest, signal: AbortSignal): AsyncGenerator<KeysSnapshot, never> {
    const turns = this.#turns
    if (turns.watches >= WATCHES_MAX) throw TOO_MANY_WATCHES
    turns.watches++
    try {
      await turns.begin()
      let request = this.#terms.needsLeader ? { ...query, needsLeader: true } : query
      for (;;) {
        if (signal.aborted || this.#connection.accepted.socket.destroyed) throw CALLER_LEFT
        yield* this.#snapshots(request, signal)
        // Clear `fromRevision`, or the new watch could show an older state than the client has seen.
        request = { ...request, fromRevision: 0 }
      }
    } catch (error) {
      throw this.#terms.needsLeader && isRefusedAs(error, 'NO_LEADER') ? ETCD_ERRORS.noLeader : error
    } finally {
      turns.watches--
      turns.end()
    }
  }

  /**
   * Yields one watch's responses, and returns if the core interrupts the watch, as after installing a
   * snapshot. The core sends a response only after `resume`, so at most one is buffered.
   */
  async *#snapshots(query: WatchKeysRequest, signal: AbortSignal): AsyncGenerator<KeysSnapshot, void> {
    const { requestSerialize, responseDeserialize } = KEY_CALLS.watchKeys
    let response: Buffer | undefined
    let refusal: RefusalError | undefined
    let wake = (): void => undefined
    const onEnd = (cause: RefusalError | undefined): void => {
      refusal ??= cause ?? CALLER_LEFT
      wake()
    }
    const onResponse = (bytes: Buffer): void => {
      response = bytes
      wake()
    }
    const onAbort = (): void => onEnd(undefined)
    const relayed = this.#connection.client.open(
      {
        method: 'watchKeys',
        request: requestSerialize(query),
        authorization: this.#authorization,
        timeoutMs: 0,
      },
      { onResponse, onEnd },
    )
    signal.addEventListener('abort', onAbort)
    try {
      for (let hasBegun = false; ; hasBegun = true) {
        if (response === undefined && refusal === undefined)
          await new Promise<void>((resolve) => {
            wake = resolve
          })
        if (hasBegun && isRefusedAs(refusal, 'NO_LEADER')) return
        if (refusal !== undefined) throw refusal
        const snapshot = responseDeserialize(response!)
        response = undefined
        this.#renewDeadline()
        yield snapshot
        relayed.resume()
      }
    } finally {
      signal.removeEventListener('abort', onAbort)
      relayed.cancel()
    }
  }
}
