import { MAY_BE_FULL, NoReplyError, RefusedError, type Tried, UnreachableError } from '../errors.js'
import type { Problem } from '../ports.js'
import { isTransient } from '../refusals.js'

/** The attempts that have failed since the last success. */
export class Failures {
  readonly #tried = new Map<string, Tried>()
  /** When the first of them was made; infinite if there is none. */
  sinceMs = Number.POSITIVE_INFINITY
  count = 0
  /** The address that failed last. */
  last: string | undefined

  get tried(): readonly Tried[] {
    return [...this.#tried.values()]
  }

  has(address: string): boolean {
    return this.#tried.has(address)
  }

  /** Throws the error again if it is not one that another attempt may avoid. */
  add(address: string, error: unknown, nowMs: number): void {
    const before = this.#tried.get(address)
    const attempts = (before?.attempts ?? 0) + 1
    const { message, code } = toTransient(error)
    // These causes last, so a later timeout must not hide them.
    const hidesCause =
      error instanceof NoReplyError &&
      ['certificate', MAY_BE_FULL].some((cause) => before?.problem.includes(cause))
    this.#tried.set(address, { address, attempts, problem: hidesCause ? before!.problem : message, code })
    this.sinceMs = Math.min(this.sinceMs, nowMs)
    this.count++
    this.last = address
  }

  clear(): void {
    // Each frame of replies calls this, and clearing a Map allocates a new table, even if it is empty.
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
