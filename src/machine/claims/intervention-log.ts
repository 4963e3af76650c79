import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { LIMITS } from '../commands/limits.js'
import type { Bookkeeping, ChangeTracker, DirtyLink } from '../records/dirty-records.js'
import type { Intervention } from '../records/generated.js'

export class InterventionLog implements Bookkeeping {
  readonly kind = 'interventions'
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined
  readonly #dirtyRecords: ChangeTracker<InterventionLog>
  readonly #hashSeed: number
  /**
   * The list grows to twice the limit before it is trimmed, because one entry may add thousands of evictions.
   */
  #recent: Intervention[] = []
  #all: readonly Intervention[] | undefined
  #byName: LinearHashMap<Intervention[]> | undefined

  constructor(dirtyRecords: ChangeTracker<InterventionLog>, hashSeed: number) {
    this.#hashSeed = hashSeed
    this.#dirtyRecords = dirtyRecords
  }

  get all(): readonly Intervention[] {
    this.#all ??= this.#recent.slice(-LIMITS.interventionsMax)
    return this.#all
  }

  of(name: string): readonly Intervention[] {
    if (this.#byName === undefined) {
      this.#byName = new LinearHashMap(this.#hashSeed)
      for (const each of this.all) this.#byName.set(each.name, [...(this.#byName.get(each.name) ?? []), each])
    }
    return this.#byName.get(name) ?? []
  }

  add(intervention: Intervention): void {
    this.#dirtyRecords.touch(this)
    if (this.#recent.push(intervention) === 2 * LIMITS.interventionsMax)
      this.#recent.splice(0, LIMITS.interventionsMax)
    this.#all = undefined
    this.#byName = undefined
  }

  restore(all: readonly Intervention[]): void {
    this.#recent = [...all]
    this.#all = undefined
    this.#byName = undefined
    this.isRecorded = true
  }
}
