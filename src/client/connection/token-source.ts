import { messageOf } from '../../platform/error-message.js'
import { RefusedError, UnreachableError } from '../errors.js'
import type { BearerToken } from '../options.js'
import type { Problem } from '../ports.js'

/**
 * The token syntax of RFC 6750. It is checked here, because gRPC would quote an invalid token in its error.
 */
const VALID = /^[\w.~+/-]+=*$/
const TOKEN_BYTES_MAX = 8 * 1024

/**
 * Supplies the token for each call. If a node refuses a token that came from a function, the call fails as
 * unreachable, so that it is retried with a fresh token. A second refusal in a row is final.
 */
export class TokenSource {
  readonly #token: BearerToken
  /** The header value for a constant token; undefined if the token is a function or invalid. */
  readonly #fixed: string | undefined
  /** True if a node has refused a token, and none has accepted one since. */
  #isRefused = false

  constructor(token: BearerToken) {
    const isValid = typeof token === 'string' && token.length <= TOKEN_BYTES_MAX && VALID.test(token)
    this.#token = token
    this.#fixed = token === '' ? '' : isValid ? `Bearer ${token}` : undefined
  }

  get isRefused(): boolean {
    return this.#isRefused
  }

  /** Returns the `authorization` header for one call. Rejects with a `Problem`. */
  authorization(): string | Promise<string> {
    return this.#fixed ?? this.#ask()
  }

  onAccepted(): void {
    this.#isRefused = false
  }

  /**
   * If a node refuses a token from a function for the first time, returns a retryable error. Otherwise
   * returns `problem`.
   */
  problemFor(problem: Problem, isSecondAttempt: boolean): Problem {
    if (problem.code !== 'UNAUTHENTICATED' || isSecondAttempt || typeof this.#token === 'string')
      return problem
    this.#isRefused = true
    return new UnreachableError(problem.message)
  }

  async #ask(): Promise<string> {
    let token: string
    try {
      token = (typeof this.#token === 'string' ? this.#token : await this.#token()).trim()
    } catch (error) {
      throw noToken(messageOf(error))
    }
    if (!VALID.test(token)) throw noToken('the token is empty, or has invalid characters')
    if (token.length > TOKEN_BYTES_MAX) throw tooLarge(token.length)
    return `Bearer ${token}`
  }
}

function noToken(reason: string): Problem {
  return new UnreachableError(`there is no token (${reason})`)
}

function tooLarge(bytes: number): Problem {
  return new RefusedError(
    'LIMIT',
    `the token is too large: it has ${bytes} bytes, and the limit is ${TOKEN_BYTES_MAX} bytes; let its issuer leave out claims, such as groups`,
  )
}
