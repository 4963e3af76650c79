import { Failures } from '../connection/failures.js'
import { describe, RefusedError } from '../errors.js'
import type { Problem } from '../ports.js'

const UNANSWERED_MAX = 10

/**
 * Counts the streams that nodes have ended with `BUSY` since a request was last answered. At a limit the
 * requests fail, or they would overload one node after another for ever.
 */
export class UnansweredStreams {
  #failures: Failures | undefined

  /** Records an ended stream. At the limit, returns the error with which to fail the requests. */
  add(address: string, problem: Problem, nowMs: number): RefusedError | undefined {
    this.#failures ??= new Failures()
    this.#failures.add(address, problem, nowMs)
    const { count, tried } = this.#failures
    if (count < UNANSWERED_MAX) return undefined
    this.clear()
    const ended = `${count} streams in a row were ended before any request was answered: ${describe(tried)}`
    return new RefusedError('BUSY', `${ended}. Send fewer requests at once, or try again later`)
  }

  clear(): void {
    this.#failures = undefined
  }
}
