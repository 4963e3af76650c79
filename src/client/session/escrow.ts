import type { Timer } from '../../platform/clock.js'
import type {
  ClientHello,
  NumberedReply,
  NumberedRequest,
  Welcome,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { OperationResponse } from '../../protocol/operations.js'
import type { Route } from '../connection/route.js'
import { ConnectError, RefusedError } from '../errors.js'
import type { ReaderPorts } from '../ports.js'
import { isTransient, toRefusedError } from '../refusals.js'
import { AnySignal } from '../time/any-signal.js'
import { SessionStream, type StreamListener } from './stream.js'

/** How long a node may leave a request unanswered before another one is tried. */
const SILENCE_MS = 1_000

/**
 * A short-lived connection to the session that holds an exported lock. No work runs under that lock, so there
 * is no lease and no regular renewal. Several processes may use the session, so the caller numbers the
 * requests. Everything must finish within `timeoutMs`.
 */
export class Escrow implements StreamListener, Disposable {
  /** Resolves with the first welcome. Rejects as `failed` does. */
  readonly attached: Promise<Welcome>
  /** Rejects at the timeout, when the session has ended, or when the keeper is closed. Never resolves. */
  readonly failed: Promise<never>
  readonly isGuest = true
  readonly #stream: SessionStream
  readonly #timeout: Timer
  readonly #closed: AnySignal
  #silence: Timer
  #hello: ClientHello
  #fail!: (error: unknown) => void
  #onAttached!: (welcome: Welcome) => void
  #pending:
    | {
        readonly request: NumberedRequest
        readonly resolve: (result: OperationResponse) => void
        readonly reject: (error: unknown) => void
      }
    | undefined

  constructor(ports: ReaderPorts, route: Route, hello: ClientHello, timeoutMs: number, closed: AbortSignal) {
    const { clock } = ports
    this.#hello = hello
    this.failed = new Promise((_, reject) => {
      this.#fail = reject
    })
    this.attached = new Promise((resolve, reject) => {
      this.#onAttached = resolve
      this.failed.catch(reject)
    })
    this.#closed = new AnySignal(closed)
    this.#closed.signal.addEventListener('abort', () => this.#fail(closed.reason))
    this.#timeout = clock.after(timeoutMs, () => this.#fail(new ConnectError(timeoutMs, route.tried())))
    this.#stream = new SessionStream(ports, route, this, { firstMs: SILENCE_MS, maxMs: timeoutMs })
    const findNode = (): Timer => {
      this.#stream.findNode(this.#stream.address === undefined ? 'unattached' : 'silence')
      return clock.after(SILENCE_MS, () => {
        this.#silence = findNode()
      })
    }
    this.#silence = findNode()
  }

  /**
   * Sends the request to one node after another until it is answered, with the same slot and seq (P5). It
   * replaces any request in progress.
   */
  perform(request: NumberedRequest): Promise<OperationResponse> {
    return new Promise((resolve, reject) => {
      this.#pending = { request, resolve, reject }
      this.failed.catch(reject)
      this.#stream.send(request)
    })
  }

  /** Ends the session. Never rejects, because the session expires anyway. */
  async close(): Promise<void> {
    const operation = { $case: 'closeSession', value: { session: undefined } } as const
    await this.perform({ slot: 0, seq: 1, operation }).catch(() => undefined)
  }

  [Symbol.dispose](): void {
    this.#closed[Symbol.dispose]()
    this.#timeout.cancel()
    this.#silence.cancel()
    this.#stream.stop()
  }

  hello(): ClientHello {
    return this.#hello
  }

  onWelcome(welcome: Welcome): void {
    this.#hello = { ...this.#hello, session: welcome.session, clusterId: welcome.clusterId }
    if (this.#pending !== undefined) this.#stream.send(this.#pending.request)
    this.#onAttached(welcome)
  }

  onReplies(replies: readonly NumberedReply[]): void {
    if (this.#pending === undefined) return
    const { request, resolve, reject } = this.#pending
    const result = replies.find(({ slot, seq }) => slot === request.slot && seq === request.seq)?.result
    if (result === undefined) return
    if (result.$case !== 'refusal') return resolve(result)
    const refusal = toRefusedError(result.value)
    if (isTransient(refusal)) this.#stream.drop(refusal)
    else reject(refusal)
  }

  onRefused(refusal: RefusedError): void {
    if (!isTransient(refusal)) this.#fail(refusal)
  }

  onSessionEnded(): void {
    this.#fail(
      new RefusedError('SESSION_EXPIRED', 'the exported lock has expired; export it with a greater ttlMs'),
    )
  }
}
