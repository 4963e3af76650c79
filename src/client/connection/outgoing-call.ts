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

/** Timers and both protocols limit a timeout to 32 bits. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1
/** The protobuf tag of `AttachResponse.topology`. */
const TOPOLOGY_TAG = (3 << 3) | 2

/** The call's methods never call a handler synchronously, except that `fail` calls `onEnd`. */
export interface CallHandlers<M extends CallName> {
  onResponse(response: ResponseOf<M>): void
  /** Called once, unless the call was closed first. `problem` is undefined on success. */
  onEnd(problem: Problem | undefined): void
  /**
   * Called when the connection is ready. If it returns a promise, the call waits for it, and fails unsent if
   * it rejects.
   */
  readonly check?: ((connection: SharedConnection) => Promise<void> | undefined) | undefined
}

export interface CallOwner {
  readonly tokens: TokenSource
  readonly credentials?: ClientCredentials | undefined
  readonly calls: Set<OutgoingCall<CallName>>
}

/**
 * One call of any kind, in either protocol. It waits for its connection and its token, and is sent at most
 * once.
 */
export class OutgoingCall<M extends CallName> implements ConnectionUser, CallReceiver {
  readonly method: M
  readonly connection: SharedConnection
  readonly #owner: CallOwner
  #handlers: CallHandlers<M> | undefined
  /** The requests that are buffered until the call is opened. */
  #early: Uint8Array[] | undefined = []
  #opened: TransportCall | undefined
  #deadline: { readonly atMs: number; readonly timer: Timer } | undefined
  /** The call's `authorization` header; undefined unless the call was opened on a direct transport. */
  #directAuthorization: string | undefined
  #isSecondAttempt = false
  #isAnswered = false

  constructor(owner: CallOwner, connection: SharedConnection, method: M, handlers: CallHandlers<M>) {
    this.method = method
    this.connection = connection
    this.#owner = owner
    this.#handlers = handlers
  }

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
    // Stop sending, because the node must not get the requests that follow a missing one.
    this.#opened?.cancel()
    this.#opened = this.#early = undefined
    queueMicrotask(() => this.fail(encoded))
  }

  resume(): void {
    this.#opened?.resume()
  }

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
    // Retire the connection, so that a retry may reach another node, unless the whole cluster has too many
    // sessions. Released clients match this text, so nodes must keep it.
    if (isOfNode && !problem.message.includes(SESSION_BUDGET_SETTING)) this.connection.retire()
    const isSecondAttempt = this.#isSecondAttempt && !this.#isAnswered
    this.#finish()?.onEnd(this.#owner.tokens.problemFor(problem, isSecondAttempt))
  }

  /**
   * True if this connection's certificate is revoked and the files have been replaced, so that a retry can
   * succeed.
   */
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

  #finish(): CallHandlers<M> | undefined {
    const handlers = this.#handlers
    this.#handlers = this.#opened = this.#early = undefined
    this.#deadline?.timer.cancel()
    this.#owner.calls.delete(this)
    // Only a session's connection stays open while unused. Other calls prefer a new connection, which may
    // reach another node.
    this.connection.remove(this, this.method === 'attach' && this.#isAnswered)
    return handlers
  }
}

/**
 * Returns a channel that renews sessions with the bearer token of their streams. It needs no refresh, because
 * the node ends the streams when the token expires.
 */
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

/** The most recent `Attach` frame with a topology, encoded and decoded. */
let lastTopology: { readonly bytes: Buffer; readonly frame: AttachResponse } | undefined

/**
 * Decodes a response. A node sends the same topology on all its streams, so the sessions share one decoded
 * copy, which they must not change.
 */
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

/**
 * Encodes a request, or refuses one that is too large, because a node would close the shared connection for
 * it.
 */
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
