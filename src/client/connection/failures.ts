import { MAY_BE_FULL, NoReplyError, RefusedError, type Tried, UnreachableError } from '../errors.js'
import type { Problem } from '../ports.js'
import { isTransient } from '../refusals.js'

/** The attempts that have failed since the last success. */
export class Failures {
  readonly #tried = new Map<string, Tried>()
  /** The time of the first failure; infinite if there is none. */
  sinceMs = Number.POSITIVE_INFINITY
  count = 0
  last: string | undefined

  get tried(): readonly Tried[] {
    return [...this.#tried.values()]
  }

  has(address: string): boolean {
    return this.#tried.has(address)
  }

  /** Records a failed attempt. Rethrows the error unless it is transient. */
  add(address: string, error: unknown, nowMs: number): void {
    const before = this.#tried.get(address)
    const attempts = (before?.attempts ?? 0) + 1
    const { message, code } = toTransient(error)
    // Keep an earlier message about a certificate or a full node, because it explains more than a timeout.
    const hidesCause =
      error instanceof NoReplyError &&
      ['certificate', MAY_BE_FULL].some((cause) => before?.problem.includes(cause))
    this.#tried.set(address, { address, attempts, problem: hidesCause ? before!.problem : message, code })
    this.sinceMs = Math.min(this.sinceMs, nowMs)
    this.count++
    this.last = address
  }

  clear(): void {
    // This runs for every frame of replies, and clearing even an empty Map allocates a new table.
    if (this.count === 0) return
    this.#tried.clear()
    this.sinceMs = Number.POSITIVE_INFINITY
    this.count = 0
    this.last = undefined
  }
}

function toTransient(error: unknown): Problem {
  if (error instanceof UnreachableError) return error
  if (error instanceof RefusedError && isTransient(error)) return error
  throw error
}
