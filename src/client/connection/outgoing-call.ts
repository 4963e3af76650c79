import type { Timer } from '../../platform/clock.js'
import type { ClientCredentials } from '../../platform/tls/credential-files.js'
import { AttachResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, ResponseOf } from '../../protocol/methods.js'
import { CERTIFICATE_REVOKED } from '../../protocol/refusal.js'
import { MESSAGE_BYTES_MAX, SESSION_BUDGET_SETTING } from '../../protocol/request-limits.js'
import { NoReplyError, RefusedError, UnreachableError } from '../errors.js'
import type { Problem, RenewalChannel } from '../ports.js'
import { isTransient } from '../refusals.js'
import type { ConnectionUser, SharedConnection } from './shared-connection.js'
import { TokenSource } from './token-source.js'
import type {
  CallName,
  CallReceiver,
  CallTransport,
  ConnectionEnvironment,
  TransportCall,
} from './transport.js'

/** Timers and the protocols take 32 bits. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1
/** In protobuf, the first byte of the field `topology` of an `AttachResponse`. */
const TOPOLOGY_TAG = (3 << 3) | 2

/** Never called from within a method of the call, except `onEnd` from within `fail`. */
export interface CallHandlers<M extends CallName> {
  onResponse(response: ResponseOf<M>): void
  /** Once, unless the call was closed first. Without a problem, it has succeeded. */
  onEnd(problem: Problem | undefined): void
  /** Is called when the connection is ready. The call is sent only if the result resolves, and otherwise fails with its `Problem`. */
  readonly check?: ((connection: SharedConnection) => Promise<void> | undefined) | undefined
}

/** What the calls of one connector share. */
export interface CallOwner {
  readonly tokens: TokenSource
  readonly credentials?: ClientCredentials | undefined
  /** Each call is in here until its end. */
  readonly calls: Set<OutgoingCall<CallName>>
}

/** One call of any kind, in either protocol. It waits for its connection, its check and its token, and is sent at most once. */
export class OutgoingCall<M extends CallName> implements ConnectionUser, CallReceiver {
  readonly method: M
  readonly connection: SharedConnection
  readonly #owner: CallOwner
  /** Undefined when the call is over. */
  #handlers: CallHandlers<M> | undefined
  /** The requests that wait until it is opened. */
  #early: Uint8Array[] | undefined = []
  #opened: TransportCall | undefined
  #deadline: { readonly atMs: number; readonly timer: Timer } | undefined
  /** What it was opened with; undefined unless its transport is direct. */
  #directAuthorization: string | undefined
  #isSecondAttempt = false
  #isAnswered = false

  constructor(owner: CallOwner, connection: SharedConnection, method: M, handlers: CallHandlers<M>) {
    this.method = method
    this.connection = connection
    this.#owner = owner
    this.#handlers = handlers
  }

  /** Only `attach` may begin without a request. */
  begin(request?: RequestTo<M>, timeoutMs?: number): this {
    if (timeoutMs !== undefined) {
      const ms = Math.min(Math.max(1, Math.ceil(timeoutMs)), TIMEOUT_MS_MAX)
      const { after, nowMs } = this.connection.environment
      const timer = after(ms, () => this.fail(new NoReplyError(`no reply within ${ms} ms`)))
      this.#deadline = { atMs: nowMs() + ms, timer }
    }
    if (request !== undefined) this.send(request)
    this.#owner.calls.add(this)
    this.connection.add(this)
    return this
  }

  send(request: RequestTo<M>): void {
    if (this.#handlers === undefined) return
    const encoded = encode(this.connection.environment, this.method, request)
    if (!(encoded instanceof Error)) {
      this.#opened?.send(encoded)
      this.#early?.push(encoded)
      return
    }
    // Nothing more is sent: the node must not get the requests after a missing one.
    this.#opened?.cancel()
    this.#opened = this.#early = undefined
    queueMicrotask(() => this.fail(encoded))
  }

  /** Asks for the next response of `watch` or `backup`. */
  resume(): void {
    this.#opened?.resume()
  }

  /** No handler is called after this. */
  close(): void {
    this.#opened?.cancel()
    this.#finish()
  }

  fail(problem: Problem): void {
    this.#opened?.cancel()
    this.#finish()?.onEnd(problem)
  }

  renewalChannel(): RenewalChannel | undefined {
    const authorization = this.#directAuthorization
    return authorization === undefined ? undefined : renewalChannelOf(this.connection, authorization)
  }

  // ---- called by the connection and its transport

  start(transport: CallTransport): void {
    const checking = this.#handlers?.check?.(this.connection)
    if (checking === undefined) return this.#authorize(transport)
    checking.then(
      () => this.#handlers && this.#authorize(transport),
      (problem: Problem) => this.fail(problem),
    )
  }

  #authorize(transport: CallTransport): void {
    const { tokens } = this.#owner
    this.#isSecondAttempt = tokens.isRefused
    const authorization = tokens.authorization()
    if (typeof authorization === 'string') return this.#open(transport, authorization)
    authorization.then(
      (asked) => this.#open(transport, asked),
      (problem: Problem) => this.fail(problem),
    )
  }

  onResponse(bytes: Buffer): void {
    if (!this.#isAnswered) this.#owner.tokens.onAccepted()
    this.#isAnswered = true
    let response: ResponseOf<M>
    try {
      response = decode(this.connection.environment, this.method, bytes)
    } catch (error) {
      return this.fail(
        new UnreachableError(`the node sent a malformed response: ${(error as Error).message}`),
      )
    }
    this.#handlers?.onResponse(response)
  }

  onEnd(problem: Problem | undefined): void {
    if (problem === undefined) return this.#finish()?.onEnd(undefined)
    if (this.#isOfReplacedKey(problem)) return this.onEnd(new UnreachableError(problem.message))
    const isOfNode = problem instanceof UnreachableError || isTransient(problem)
    // Released clients look for this text in the refusal, so nodes must keep it.
    if (isOfNode && !problem.message.includes(SESSION_BUDGET_SETTING)) this.connection.retire()
    const isSecondAttempt = this.#isSecondAttempt && !this.#isAnswered
    this.#finish()?.onEnd(this.#owner.tokens.problemFor(problem, isSecondAttempt))
  }

  /** True if the key of this connection is revoked, and a new connection would use other files. The call can then be repeated. */
  #isOfReplacedKey({ code, message }: Problem): boolean {
    if (code !== 'UNAUTHENTICATED' || !message.includes(CERTIFICATE_REVOKED)) return false
    const newest = this.#owner.credentials?.current(0)
    return newest !== undefined && newest !== this.connection.destination.credentials
  }

  #open(transport: CallTransport, authorization: string): void {
    if (this.#early === undefined) return
    const [request, ...further] = this.#early
    const { nowMs } = this.connection.environment
    const timeoutMs = this.#deadline ? Math.max(1, Math.floor(this.#deadline.atMs - nowMs())) : 0
    this.#early = undefined
    if (transport.isDirect) this.#directAuthorization = authorization
    this.#opened = transport.open({ method: this.method, request, authorization, timeoutMs }, this)
    for (const each of further) this.#opened.send(each)
  }

  /** Returns the handlers, unless the call was over before. */
  #finish(): CallHandlers<M> | undefined {
    const handlers = this.#handlers
    this.#handlers = this.#opened = this.#early = undefined
    this.#deadline?.timer.cancel()
    this.#owner.calls.delete(this)
    // After any other call, a new connection may lead to another node behind the same address.
    this.connection.remove(this, this.method === 'attach' && this.#isAnswered)
    return handlers
  }
}

/** The token is that of the streams. When it expires, the node ends them, and they come back with a new one. */
function renewalChannelOf(connection: SharedConnection, authorization: string): RenewalChannel {
  const certificate = connection.destination.credentials?.chain?.certificates[0]
  return {
    connection,
    credential: authorization + (certificate?.fingerprint256 ?? ''),
    renew(sessions, onDone) {
      const owner: CallOwner = {
        tokens: new TokenSource(authorization.slice('Bearer '.length)),
        calls: new Set(),
      }
      let ttlsMs: readonly number[] = []
      const call = new OutgoingCall(owner, connection, 'keepAliveSessions', {
        onResponse: ({ ttlMs }) => {
          ttlsMs = ttlMs
        },
        onEnd: () => onDone(ttlsMs),
      }).begin({ sessions })
      return () => call.close()
    },
  }
}

/** The last frame of `Attach` that began with a topology. */
let lastTopology: { readonly bytes: Buffer; readonly frame: AttachResponse } | undefined

/** A node sends the same topology on all of its streams at once. Their sessions share one copy, which none of them changes. */
function decode<M extends CallName>(
  { methods }: ConnectionEnvironment,
  method: M,
  bytes: Buffer,
): ResponseOf<M> {
  if (method !== 'attach' || bytes[0] !== TOPOLOGY_TAG)
    return methods[method].responseDeserialize(bytes) as ResponseOf<M>
  if (!lastTopology?.bytes.equals(bytes))
    lastTopology = { bytes: Buffer.from(bytes), frame: AttachResponse.decode(bytes) }
  return lastTopology.frame as ResponseOf<M>
}

/** A node would close the connection, which other sessions share, for a frame that is too large. */
function encode<M extends CallName>(
  { methods }: ConnectionEnvironment,
  method: M,
  request: RequestTo<M>,
): Uint8Array | Problem {
  try {
    const encoded = methods[method].requestSerialize(request as never)
    if (encoded.length <= MESSAGE_BYTES_MAX.attach) return encoded
    return new RefusedError('LIMIT', `a request of ${encoded.length} bytes is too large; use shorter texts`)
  } catch (error) {
    return new RefusedError('INVALID', `the request can't be encoded: ${(error as Error).message}`)
  }
}
