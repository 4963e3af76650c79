import type { WorkQueue } from '../../platform/work-queue.js'
import type { RefusalError } from '../../protocol/refusal.js'

/**
 * The calls or streams in progress. Refusals are made in steps of `queue`, because thousands may be due at
 * once.
 */
export class OpenCalls<Call extends { refuse(refusal: RefusalError): void }> {
  readonly #queue: WorkQueue
  readonly #all = new Set<Call>()
  /**
   * The refusals that are yet to be sent. Each call has at most one, because a client can cause refusals
   * faster than they are sent.
   */
  readonly #refusals = new Map<Call, RefusalError>()
  #isRefusing = false

  constructor(queue: WorkQueue) {
    this.#queue = queue
  }

  get size(): number {
    return this.#all.size
  }

  [Symbol.iterator](): Iterator<Call> {
    return this.#all.values()
  }

  add(call: Call): void {
    this.#all.add(call)
  }

  delete(call: Call): void {
    this.#all.delete(call)
    this.#refusals.delete(call)
  }

  /**
   * Schedules the refusal of each call for which `refusalOf` returns one, and returns those calls. A call
   * that is already due to be refused is skipped.
   */
  refuse(refusalOf: (call: Call) => RefusalError | undefined): readonly Call[] {
    const refused: Call[] = []
    for (const call of this.#all) {
      const refusal = this.#refusals.has(call) ? undefined : refusalOf(call)
      if (refusal === undefined) continue
      this.#refusals.set(call, refusal)
      refused.push(call)
    }
    if (refused.length > 0 && !this.#isRefusing) this.#refuseInSteps()
    return refused
  }

  #refuseInSteps(): void {
    this.#isRefusing = true
    // The iterator also visits refusals that are added later.
    const waiting = this.#refusals.entries()
    this.#queue.add(this, () => {
      const { done, value } = waiting.next()
      this.#isRefusing = !done
      if (done) return false
      const [call, refusal] = value
      this.#refusals.delete(call)
      call.refuse(refusal)
      return true
    })
  }
}
