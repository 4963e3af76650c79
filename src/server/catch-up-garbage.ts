import type { Replica } from '../replica/replica.js'
import type { Heap } from './process/heap.js'

/** In committed entries that are not applied: a node begins to catch up when it lags by the first, and has caught up at the second. */
const LAG = { begin: 4_096, end: 64 } as const

/**
 * While a node loads its state, replays a long log or installs a snapshot, much is alive that is garbage afterwards. A full collection in
 * that time must not make the node refuse locks once it has caught up.
 */
export class CatchUpGarbage {
  readonly #replica: Pick<Replica, 'lag' | 'appliedIndex' | 'hasAppliedTerm'>
  readonly #heap: Pick<Heap, 'forgetMeasurement'>
  #isCatchingUp = true

  constructor(
    replica: Pick<Replica, 'lag' | 'appliedIndex' | 'hasAppliedTerm'>,
    heap: Pick<Heap, 'forgetMeasurement'>,
  ) {
    this.#replica = replica
    this.#heap = heap
  }

  onRestored(): void {
    this.#isCatchingUp = true
  }

  onStepped(): void {
    const { lag, appliedIndex } = this.#replica
    const behind = lag.committed - appliedIndex
    if (behind >= LAG.begin) this.#isCatchingUp = true
    if (!this.#isCatchingUp || behind > LAG.end || lag.committed === 0 || !this.#replica.hasAppliedTerm)
      return
    this.#isCatchingUp = false
    this.#heap.forgetMeasurement()
  }
}
