import type { Replica } from '../replica/replica.js'
import type { Heap } from './process/heap.js'

/** A node starts catching up when it is `begin` committed entries behind, and has caught up at `end`. */
const LAG = { begin: 4_096, end: 64 } as const

/**
 * Discards the last heap measurement when a node has caught up. Loading the state, replaying a long log or
 * installing a snapshot keeps much temporary data alive, and counting that would make the node refuse locks
 * for lack of memory.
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
