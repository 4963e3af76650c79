import { LinearHashMap } from '../../collections/linear-hash-map.js'
import type { NameChange } from '../../machine/names/name-change.js'

/** Statistics of a name since this node started to count. */
export interface UsageCounts {
  /** Claims that were granted, and how long they had waited. */
  readonly grants: number
  readonly waitedMs: number
  readonly waitedMsMax: number
  /** Claims that are no longer held, and how long they were held. */
  readonly releases: number
  readonly heldMs: number
  readonly heldMsMax: number
  /** Claims that ended without being granted. */
  readonly gaveUp: number
}

export const UNUSED: UsageCounts = {
  grants: 0,
  waitedMs: 0,
  waitedMsMax: 0,
  releases: 0,
  heldMs: 0,
  heldMsMax: 0,
  gaveUp: 0,
}

/**
 * Statistics are kept in two generations of this many names. When the new generation is full, it replaces the
 * old one, so names that were not used meanwhile are dropped.
 */
const NAMES_MAX = 5_000

/**
 * Counts how names are used, from the changes that this node applies. It shows which locks are waited for,
 * and for how long.
 */
export class UsageStatistics {
  readonly #hashSeed: number
  #newGeneration: LinearHashMap<MutableCounts>
  #oldGeneration: LinearHashMap<MutableCounts>

  constructor(hashSeed: number) {
    this.#hashSeed = hashSeed
    this.#newGeneration = new LinearHashMap(hashSeed)
    this.#oldGeneration = new LinearHashMap(hashSeed)
  }

  of(name: string): UsageCounts {
    const counts = this.#newGeneration.get(name) ?? this.#oldGeneration.get(name)
    return counts === undefined ? UNUSED : { ...counts }
  }

  onChanges(changes: readonly NameChange[]): void {
    for (const { kind, name, claim, tookMs } of changes) {
      if (claim.mode.kind === 'member') continue
      if (kind === 'granted') granted(this.#countsOf(name), tookMs)
      else if (kind === 'left') left(this.#countsOf(name), claim.token !== undefined, tookMs)
    }
  }

  #countsOf(name: string): MutableCounts {
    const known = this.#newGeneration.get(name)
    if (known !== undefined) return known
    if (this.#newGeneration.size === NAMES_MAX) {
      this.#oldGeneration = this.#newGeneration
      this.#newGeneration = new LinearHashMap(this.#hashSeed)
    }
    const counts = this.#oldGeneration.get(name) ?? { ...UNUSED }
    this.#newGeneration.set(name, counts)
    return counts
  }
}

type MutableCounts = { -readonly [K in keyof UsageCounts]: UsageCounts[K] }

function granted(counts: MutableCounts, waitedMs: number): void {
  counts.grants++
  counts.waitedMs += waitedMs
  counts.waitedMsMax = Math.max(counts.waitedMsMax, waitedMs)
}

function left(counts: MutableCounts, wasHeld: boolean, heldMs: number): void {
  if (!wasHeld) {
    counts.gaveUp++
    return
  }
  counts.releases++
  counts.heldMs += heldMs
  counts.heldMsMax = Math.max(counts.heldMsMax, heldMs)
}
