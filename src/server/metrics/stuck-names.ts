import { isCampaign } from '../../machine/claims/campaign.js'
import { type Deadline, Deadlines } from '../../machine/deadlines.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { KEY_SUFFIXES } from '../../protocol/schema/work-keys.js'
import type { AppliedEntry } from '../../replica/applier.js'

/** A hold that has refused a try, or outlasted a waiter, keeps others out for this long afterwards, although nobody waits. */
const REFUSAL_MS = 60 * 60_000
/** One scrape examines at most this many names. */
const NAMES_PER_SCRAPE = 10_000

/** It is ordered by the time of the grant. */
interface BlockingHold extends Deadline {
  readonly name: string
  refusedAt: number
}

/**
 * Knows the names that keep somebody out, for the metrics of P13. It examines a name when an entry has changed it, so neither an entry nor a
 * scrape costs more with more names. After a restart or a snapshot, each scrape examines a further part of the names that were already there.
 */
export class StuckNames {
  readonly #replica: { readonly machine: ReadonlyMachine }
  #holds = new Map<string, BlockingHold>()
  #oldest = new Deadlines()
  /** Elections with candidates and without a leader. */
  readonly leaderless = new Set<string>()
  /** Keys of `once` that need settling. */
  readonly unknown = new Set<string>()
  /** The names from this one on have not been examined; undefined when all have. */
  #unexamined: string | undefined = ''

  constructor(replica: { readonly machine: ReadonlyMachine }) {
    this.#replica = replica
  }

  /** The machine has changed in ways that `onApplied` has not seen. */
  reset(): void {
    if (this.#unexamined === '' && this.#holds.size + this.leaderless.size + this.unknown.size === 0) return
    this.#holds = new Map()
    this.#oldest = new Deadlines()
    this.leaderless.clear()
    this.unknown.clear()
    this.#unexamined = ''
  }

  onApplied({ changes, otherNames, refusedNames }: AppliedEntry): void {
    for (const { kind, name, claim } of changes) {
      // After a cooldown, a name that is granted may have waiters of which no change tells.
      const mayHaveWaiters =
        kind === 'queued' || (kind === 'granted' && this.#replica.machine.claims.waits.count > 0)
      if (kind === 'left' && claim.token === undefined) this.#examineQueue(name, this.#replica.machine.at)
      else if (mayHaveWaiters || claim.data !== '' || this.#isKnown(name)) this.#examineQueue(name)
      if (kind === 'left' && (claim.isOnce || name.endsWith(KEY_SUFFIXES.running))) this.#examineKey(name)
    }
    for (const name of otherNames) this.#examineKey(name)
    for (const name of refusedNames) this.#examineQueue(name, this.#replica.machine.at)
  }

  /** Call this once for each scrape. */
  catchUp(): void {
    if (this.#unexamined === undefined) return
    let count = 0
    for (const name of this.#replica.machine.claims.queues.names.from(this.#unexamined)) {
      this.#unexamined = name
      if (++count > NAMES_PER_SCRAPE) return
      this.#examineQueue(name)
      const queue = this.#replica.machine.claims.queues.get(name)
      if ((queue?.storedResult ?? queue?.cooldown) !== undefined) this.#examineKey(name)
    }
    this.#unexamined = undefined
  }

  /** When the oldest hold that keeps others out was granted, on the cluster clock. */
  oldestHoldSince(now: number): number | undefined {
    for (let count = 0; count < NAMES_PER_SCRAPE; count++) {
      const first = this.#oldest.first() as BlockingHold | undefined
      if (first === undefined) break
      this.#examineQueue(first.name, undefined, now)
      if (this.#oldest.first() === first) break
    }
    return this.#oldest.first()?.at
  }

  #isKnown(name: string): boolean {
    return (
      (this.#holds.size > 0 && this.#holds.has(name)) ||
      (this.leaderless.size > 0 && this.leaderless.has(name))
    )
  }

  #examineQueue(name: string, refusedAt?: number, now = this.#replica.machine.at): void {
    const queue = this.#replica.machine.claims.queues.get(name)
    const [holder, waiter] = [queue?.granted.first?.claim, queue?.waiting.first?.claim]
    include(this.leaderless, name, holder === undefined && waiter !== undefined && isCampaign(waiter))
    const known = this.#holds.get(name)
    const lastRefusedAt = refusedAt ?? known?.refusedAt ?? Number.NEGATIVE_INFINITY
    const hasRefused = holder !== undefined && lastRefusedAt >= Math.max(holder.since, now - REFUSAL_MS)
    if (holder === undefined || isCampaign(holder) || (waiter === undefined && !hasRefused)) {
      if (known !== undefined) this.#oldest.remove(known)
      this.#holds.delete(name)
    } else if (known === undefined) {
      const hold: BlockingHold = {
        at: holder.since,
        kind: 'wait',
        id: holder.id,
        index: -1,
        name,
        refusedAt: lastRefusedAt,
      }
      this.#holds.set(name, hold)
      this.#oldest.put(hold)
    } else {
      known.refusedAt = lastRefusedAt
      if (known.at !== holder.since) this.#oldest.move(known, holder.since)
    }
  }

  /** The name may be a key, or one that a client of 0.9.0 has stored next to a key, whose suffix has a single `#`. */
  #examineKey(name: string): void {
    const { reasons } = this.#replica.machine
    const end = name.lastIndexOf('#')
    for (const key of end < 0 ? [name] : [name, name.slice(0, end)])
      include(this.unknown, key, reasons.isUnknown(key))
  }
}

function include(set: Set<string>, name: string, isIncluded: boolean): void {
  if (isIncluded) set.add(name)
  else set.delete(name)
}
