import { LIMITS } from './commands/limits.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from './records/dirty-records.js'
import type { Intervention } from './records/generated.js'

/** The newest interventions, in order. */
export class InterventionLog implements Bookkeeping {
  readonly kind = 'interventions'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
  readonly #dirtyRecords: ChangeTracker<InterventionLog>
  #all: readonly Intervention[] = []

  constructor(dirtyRecords: ChangeTracker<InterventionLog>) {
    this.#dirtyRecords = dirtyRecords
  }

  get all(): readonly Intervention[] {
    return this.#all
  }

  add(intervention: Intervention): void {
    this.#dirtyRecords.touch(this)
    this.#all = [...this.#all, intervention].slice(-LIMITS.interventionsMax)
  }

  restore(all: readonly Intervention[]): void {
    this.#all = all
    this.isRecorded = true
  }
}
