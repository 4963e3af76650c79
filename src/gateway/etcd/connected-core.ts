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

/** The watches of one connection leave room for the calls that release what the watches wait for. */
const WATCHES_MAX = (NODE_LIMITS.grpcCallsMax * 3) / 4
const TOO_MANY_WATCHES = new RefusalError(
  'LIMIT',
  `${WATCHES_MAX} watches and waiting locks on one connection; end some, or use another client`,
)

const WRITES: ReadonlySet<UnaryMethod> = new Set(['swap', 'grantLease', 'revokeLease'] as const)

/** A merged swap has no deadline. The core answers it in time for a call that has this much left. */
const MERGED_TIMEOUT_MS_MIN = 15_000

/** The mean pause of `keepTrying`. It varies, because thousands of waiters may have failed together. */
const RETRY_MS = 1_000

interface EtcdCallTerms {
  /** It is empty if the client has none. */
  readonly token: string
  /** See `TimedWrite`. */
  readonly writeDeadlineMs: number
  /** Says how long a call may take now: see `CallOpening`. */
  readonly timeoutMs: () => number
  /** The client wants its watches to end when the node has no leader. */
  readonly needsLeader: boolean
  readonly outlastsClient?: boolean
}

/**
 * The calls of one connection. Those beyond its limit wait for their turn, because clients of etcd don't repeat a write that
 * is refused. The streams of HTTP/2 bound how many can wait.
 */
class CallTurns {
  watches = 0
  /** These are the acquires and releases with the token of the last one. */
  merged: { readonly authorization: string; readonly swaps: MergedSwaps } | undefined
  #calls = 0
  readonly #waiting = new Fifo<() => void>()

  /** Undefined if the call may begin at once. `end` must follow. */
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

/** The core, as one call of a client reaches it: within the limits of its connection, and with its identity. */
export class ConnectedCore implements KeyCore {
  readonly #connection: GrpcConnection
  readonly #terms: EtcdCallTerms
  readonly #turns: CallTurns
  /** The deadline of its writes. It begins again after the call has waited for a lock, and for each attempt to undo one. */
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
   * Runs work that must learn what it has written, and undo it, after its client has left. Neither the deadline of the
   * client nor the end of its connection cancels the calls of that work.
   */
  outlastClient<T>(work: (core: KeyCore) => Promise<T>): Promise<T> {
    const terms = { ...this.#terms, timeoutMs: () => 0, outlastsClient: true }
    return this.#connection.outlast(() => work(new ConnectedCore(this.#connection, terms)))
  }

  /** To be called within `outlastClient`. */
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

  /** Outside `outlastClient`, it may never settle if the connection closes meanwhile. */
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
        // The client has seen later revisions by now.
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
   * Returns if the core interrupts the watch, as it does after installing a snapshot. A node without a leader refuses the
   * next one. The core sends a response only when the one before has been taken, so there is one at most.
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
