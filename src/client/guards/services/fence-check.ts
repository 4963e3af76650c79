import { shareValue } from '../../copies.js'
import { RefusedError } from '../../errors.js'
import { assertFunction } from '../../options.js'
import { type FencedClaim, type FenceStore, fencesOf } from '../fence.js'
import { type HandlerLimits, type HandlerRun, toHandlerLimits } from './handler-run.js'

export const TOKEN_HEADER = 'fencing-token'

export interface FencingOptions<Request> extends HandlerLimits {
  /** Where the greatest tokens are stored: an SQL guard or a Redis guard. */
  readonly store: FenceStore
  /** Returns the name of the lock that the request needs, or undefined if it needs none. */
  readonly name: (request: Request) => string | undefined
}

export const FENCING_OPTIONS = { store: true, name: true, waitMs: true, abandonMs: true } as const

const claims = shareValue('fencedClaims', new WeakMap<object, FencedClaim>())

/**
 * Returns the name and token with which an HTTP request or a gRPC message was admitted. Pass them to
 * `guard.transaction()`.
 *
 * @throws RefusedError `INVALID` if its token was not checked
 */
export function claimOf(request: object): FencedClaim {
  const claim = claims.get(request)
  if (claim !== undefined) return claim
  throw new RefusedError(
    'INVALID',
    'this request has no checked token; put fencingMiddleware or fencingInterceptor before the handler',
  )
}

/**
 * Returns the header that carries the token, for any HTTP or gRPC client. @throws LockLostError if the lock
 * is known to be lost
 */
export function fencingHeaders(claim: FencedClaim): { 'fencing-token': string } {
  fencesOf(claim)
  return { [TOKEN_HEADER]: String(claim.token) }
}

/**
 * Admits requests by their tokens. A request also waits for all handlers with smaller tokens, because they
 * have already passed the check and could write after it has read.
 */
export class FenceCheck<Request> {
  readonly limits: Required<HandlerLimits>
  readonly #options: FencingOptions<Request>
  /** The running handlers of each name, with their tokens. */
  readonly #running = new Map<string, Map<HandlerRun, number>>()

  constructor(options: FencingOptions<Request>) {
    assertFunction('name', options.name, "(request) => 'printer'")
    if (typeof options.store?.raise !== 'function')
      throw new RefusedError('INVALID', 'store is not a guard; give one such as postgresGuard(pool)')
    this.limits = toHandlerLimits(options)
    this.#options = options
  }

  /**
   * Resolves when the handler may run. Rejects with a `StaleTokenError`, the store's error, or a
   * `RefusedError`: `INVALID` for a bad token or name, `TIMEOUT` after `waitMs`.
   *
   * @param subject what the handler passes to `claimOf()`
   */
  async admit(request: Request, subject: object, header: unknown, run: HandlerRun): Promise<void> {
    const name = this.#options.name(request)
    if (name === undefined) return
    const claim = { names: [name], token: toToken(header) }
    // Register before storing the token, so that every request with a greater token waits for this one.
    const running = this.#register(name, claim.token, run)
    await this.#options.store.raise(claim)
    const earlier = [...running].filter(([, token]) => token < claim.token).map(([{ ended }]) => ended)
    await this.#waitFor(earlier, name)
    claims.set(subject, claim)
  }

  #register(name: string, token: number, run: HandlerRun): ReadonlyMap<HandlerRun, number> {
    const running = this.#running.get(name) ?? new Map<HandlerRun, number>()
    this.#running.set(name, running.set(run, token))
    void run.ended.then(() => {
      if (running.delete(run) && running.size === 0) this.#running.delete(name)
    })
    return running
  }

  #waitFor(earlier: readonly Promise<void>[], name: string): Promise<void> {
    const { waitMs } = this.limits
    return new Promise((resolve, reject) => {
      const message = `a request of an earlier holder of "${name}" is still in progress after ${waitMs} ms; try again`
      const timer = setTimeout(() => reject(new RefusedError('TIMEOUT', message)), waitMs)
      void Promise.all(earlier).then(() => {
        clearTimeout(timer)
        resolve()
      })
    })
  }
}

function toToken(header: unknown): number {
  const token = Number(header)
  if (/^[1-9]\d*$/.test(String(header)) && Number.isSafeInteger(token)) return token
  throw new RefusedError(
    'INVALID',
    'the Fencing-Token header is missing or malformed; send the token of the lock as a decimal number',
  )
}
