import type { WorkQueue } from '../../platform/work-queue.js'
import type { RefusalError } from '../../protocol/refusal.js'

/** Calls or streams that are in progress. Thousands may have to be refused at once, which is done in steps of `queue`. */
export class OpenCalls<Call extends { refuse(refusal: RefusalError): void }> {
  readonly #queue: WorkQueue
  readonly #all = new Set<Call>()
  /** Those that wait for their step, each once: a client can cause refusals faster than they are made. */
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

  /** Refuses those that have a refusal, unless they end before, or already wait for another one. Returns them. */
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
    // It also reaches those that are added later.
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
