import { createHash } from 'node:crypto'
import { FairQueue } from '../collections/fair-queue.js'
import type { Principal } from '../machine/commands/command.js'
import { checkPrincipalFields } from '../machine/commands/generated.js'
import type { Timer } from '../platform/clock.js'
import { InvalidTokenError, type JwtVerifier, KeysUnavailableError } from '../platform/jwt/verifier.js'
import type { CertificateOwner } from '../platform/tls/certificate-names.js'
import type { WorkQueue } from '../platform/work-queue.js'
import { CALLER_LEFT, RefusalError } from '../protocol/refusal.js'
import { type ConnectedClient, listenWhileWaiting } from './caller.js'
import { ANONYMOUS, type ClientIdentity } from './client-identity.js'
import { queuedTimer } from './queued-timer.js'
import type { ServiceContext } from './service-context.js'

const BEARER = /^Bearer (.+)$/i
/** Three parts. The last one is empty if it has no signature. */
const JWT = /^[^.]*\.[^.]*\.[^.]*$/
/** Verified at the same time: that is done by the threads which also write to the disk. */
const IN_PROGRESS_MAX = 2
/** Of tokens that wait for that. */
const WAITING_BYTES_MAX = 2 * 1024 * 1024
/** What a token counts in addition to its length. */
const WAITING_TOKEN_BYTES = 2 * 1024
/** Timers can't be longer than 24 days, and the clock may be set meanwhile. */
const TIMER_MS_MAX = 60 * 60 * 1_000

/** What a client has shown. */
export interface Credential {
  readonly principal: ClientIdentity
  /** As a time of the wall clock; infinite if only the connection ends with it. */
  readonly expiresMs: number
}

/** The client of a call, as the port knows it. */
export interface CallOrigin extends Pick<ConnectedClient, 'onGone'> {
  /** Clients at the same address share their turns. */
  readonly address: string
  /** Undefined if it has no certificate. */
  readonly owner: CertificateOwner | undefined
  /** The header `authorization`; undefined if there is none. */
  readonly authorization: string | undefined
}

export interface AuthenticationOptions {
  /** Undefined: no JSON web tokens are accepted. */
  readonly jwt: JwtVerifier | undefined
  /** Whether any client has one. */
  readonly hasStaticTokens: () => boolean
  /** The name of the user with this static token, by its SHA-256 as hex; undefined if there is none. */
  readonly userOfToken: (tokenHash: string) => string | undefined
  /** Whether this node has caught up. Otherwise it may not know the newest static tokens. */
  readonly isUpToDate: () => boolean
  /** Whether clients need a name. */
  readonly isRequired: boolean
  readonly workQueue: WorkQueue
}

interface WaitingToken {
  /** Undefined once the client has left: it refers to the request, which the port then no longer counts. */
  verify: (() => Promise<void>) | undefined
}

/** Finds out who the client of a call is: by its token, or else by its certificate. */
export class Authentication {
  readonly #options: AuthenticationOptions
  readonly #waiting = new FairQueue<WaitingToken>(WAITING_BYTES_MAX)
  #inProgress = 0

  constructor(options: AuthenticationOptions) {
    this.#options = options
  }

  /**
   * Why clients without a certificate are refused now, whatever they send: no token is valid. Undefined: they may have
   * one.
   */
  refusalWithoutCertificate(): RefusalError | undefined {
    const { jwt, hasStaticTokens } = this.#options
    if (jwt !== undefined || hasStaticTokens()) return undefined
    const remedy = "use a certificate, or create a token with 'lockkeeper token create'"
    return this.#unknownToken(`this cluster accepts no tokens now; ${remedy}`)
  }

  /**
   * Rejects with a `RefusalError`: `UNAUTHENTICATED`; `BUSY` if too many tokens wait to be verified; `NO_LEADER` if
   * another node may know the token; or `CALLER_LEFT`.
   */
  async credentialOf(origin: CallOrigin): Promise<Credential> {
    const { owner, authorization } = origin
    if (authorization !== undefined) return await this.#credentialIn(authorization, origin)
    const principal = owner === undefined ? ANONYMOUS : identityIn('certificate', owner)
    if (principal.name === '' && this.#options.isRequired)
      throw unauthenticated('this client has no name: use a token, or a certificate with a subject')
    return { principal, expiresMs: Number.POSITIVE_INFINITY }
  }

  async #credentialIn(authorization: string, origin: CallOrigin): Promise<Credential> {
    const [, token] = BEARER.exec(authorization) ?? []
    if (token === undefined)
      throw unauthenticated('the header "authorization" is invalid: write "Bearer" and a token')
    const hash = createHash('sha256').update(token).digest('hex')
    if (JWT.test(token)) return await this.#credentialInJwt(token, hash, origin)
    const name = this.#options.userOfToken(hash)
    if (name === undefined) throw this.#unknownToken('this token is unknown: it may have been revoked')
    return { principal: { name, roles: [], tokenHash: hash }, expiresMs: Number.POSITIVE_INFINITY }
  }

  /** `UNAUTHENTICATED` is final for most clients, and they lose their locks. */
  #unknownToken(message: string): RefusalError {
    if (this.#options.isUpToDate()) return unauthenticated(message)
    const problem = 'this node has not caught up, and may not know the newest tokens'
    return new RefusalError('NO_LEADER', `${problem}; send the same request to another node`)
  }

  async #credentialInJwt(token: string, hash: string, origin: CallOrigin): Promise<Credential> {
    const { jwt } = this.#options
    if (jwt === undefined)
      throw unauthenticated('this cluster accepts no JSON web tokens: configure them as auth.jwt')
    const verified =
      jwt.remembered(hash) ?? (await this.#inTurn(origin, token.length, () => jwt.verify(token, hash)))
    return { principal: identityIn('token', verified), expiresMs: verified.expiresMs }
  }

  #inTurn<T>(origin: CallOrigin, bytes: number, verify: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const token: WaitingToken = {
        verify: () => {
          stopListening()
          return verify().then(resolve, (error) => reject(toRefusal(error)))
        },
      }
      if (!this.#waiting.push(origin.address, token, bytes + WAITING_TOKEN_BYTES))
        throw new RefusalError('BUSY', 'too many tokens wait to be verified; try again later')
      const stopListening = listenWhileWaiting(origin, () => {
        token.verify = undefined
        reject(CALLER_LEFT)
      })
      this.#verifyNext()
    })
  }

  #verifyNext(): void {
    if (this.#inProgress >= IN_PROGRESS_MAX) return
    const next = this.#waiting.take()
    if (next === undefined) return
    this.#inProgress++
    // A malformed or remembered token needs no thread, so all of them would be done in one turn.
    this.#options.workQueue.add(this, () => {
      void Promise.resolve(next.item.verify?.()).then(() => {
        this.#inProgress--
        this.#verifyNext()
      })
      return false
    })
  }
}

/**
 * When the credential expires, calls `halt` at once, and `end` in a step of `connection`: many streams may have the same token. Returns how
 * to cancel that.
 */
export function atExpiry(
  context: Pick<ServiceContext, 'clock' | 'replyQueue'>,
  connection: unknown,
  { expiresMs }: Credential,
  { halt, end }: { readonly halt?: () => void; readonly end: (refusal: RefusalError) => void },
): () => void {
  if (expiresMs === Number.POSITIVE_INFINITY) return () => undefined
  let timer: Timer
  const wait = (): void => {
    const leftMs = expiresMs - Date.now()
    if (leftMs > 0) timer = context.clock.after(Math.min(leftMs, TIMER_MS_MAX), wait)
    else {
      halt?.()
      timer = queuedTimer(context, connection, 0, () =>
        end(unauthenticated('the token has expired; send a new one')),
      )
    }
  }
  wait()
  return () => timer.cancel()
}

/** Applies the limits of the log: reads and watches don't pass through it, and their cost grows with each role. */
function identityIn(credential: string, { name, roles }: Principal): ClientIdentity {
  const identity = { name, roles, tokenHash: '' }
  const problem = checkPrincipalFields(identity)
  if (problem === undefined) return identity
  throw unauthenticated(`the ${credential} can't be used: ${problem.message}`)
}

function unauthenticated(message: string): RefusalError {
  return new RefusalError('UNAUTHENTICATED', message)
}

function toRefusal(error: unknown): unknown {
  if (error instanceof KeysUnavailableError) return new RefusalError('BUSY', error.message)
  return error instanceof InvalidTokenError ? unauthenticated(error.message) : error
}
