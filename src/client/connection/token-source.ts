import { messageOf } from '../../platform/error-message.js'
import { RefusedError, UnreachableError } from '../errors.js'
import type { BearerToken } from '../options.js'
import type { Problem } from '../ports.js'

/** As RFC 6750 defines it. gRPC would show an invalid one in its error. */
const VALID = /^[\w.~+/-]+=*$/
const TOKEN_BYTES_MAX = 8 * 1024

/**
 * Has the token for each call. If a node refuses it, and there is a function that may give another one, the call fails
 * as if the node could not be reached, so it is repeated. The second refusal in a row is final.
 */
export class TokenSource {
  readonly #token: BearerToken
  /** Undefined if it has to be asked for, or is invalid. */
  readonly #fixed: string | undefined
  /** Since a node last accepted one. */
  #isRefused = false

  /** '': calls have no token. */
  constructor(token: BearerToken) {
    const isValid = typeof token === 'string' && token.length <= TOKEN_BYTES_MAX && VALID.test(token)
    this.#token = token
    this.#fixed = token === '' ? '' : isValid ? `Bearer ${token}` : undefined
  }

  /** Whether a call that begins now is the second attempt. */
  get isRefused(): boolean {
    return this.#isRefused
  }

  /** The value of `authorization` for one call. Rejects with a `Problem`. */
  authorization(): string | Promise<string> {
    return this.#fixed ?? this.#ask()
  }

  onAccepted(): void {
    this.#isRefused = false
  }

  /** What the caller is to get for the problem with which a node has ended its call. */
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
