import { isCampaign } from '../../machine/claims/campaign.js'
import { type Deadline, Deadlines } from '../../machine/deadlines.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { KEY_SUFFIXES } from '../../protocol/schema/work-keys.js'
import type { AppliedEntry } from '../../replica/applier.js'

/**
 * A hold counts as blocking for this long after it has caused a try-lock or a wait to fail, even if nobody is
 * waiting.
 */
const REFUSAL_MS = 60 * 60_000
const NAMES_PER_SCRAPE = 10_000

/** A hold that blocks others. `at` is the time of its grant. */
interface BlockingHold extends Deadline {
  readonly name: string
  refusedAt: number
}

/**
 * Tracks blocking holds, leaderless elections and unknown outcomes, for the metrics of P13. A name is
 * examined when an entry changes it, so the cost does not grow with the number of names. After a restart or a
 * snapshot, each scrape examines a portion of the existing names.
 */
export class StuckNames {
  readonly #replica: { readonly machine: ReadonlyMachine }
  #holds = new Map<string, BlockingHold>()
  #oldest = new Deadlines()
  /** The elections that have candidates but no leader. */
  readonly leaderless = new Set<string>()
  /** The keys of `once` whose outcome is unknown. */
  readonly unknown = new Set<string>()
  /** The first name that `catchUp` has yet to examine; undefined once it has examined all. */
  #unexamined: string | undefined = ''

  constructor(replica: { readonly machine: ReadonlyMachine }) {
    this.#replica = replica
  }

  /** Starts over. Call this when the state machine has changed without a call of `onApplied`. */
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
      // Examine granted names too: their waiters may have queued during a cooldown, when there was no hold to
      // track.
      const mayHaveWaiters =
        kind === 'queued' || (kind === 'granted' && this.#replica.machine.claims.waits.count > 0)
      if (kind === 'left' && claim.token === undefined) this.#examineQueue(name, this.#replica.machine.at)
      else if (mayHaveWaiters || claim.data !== '' || this.#isKnown(name)) this.#examineQueue(name)
      if (kind === 'left' && (claim.isOnce || name.endsWith(KEY_SUFFIXES.running))) this.#examineKey(name)
    }
    for (const name of otherNames) this.#examineKey(name)
    for (const name of refusedNames) this.#examineQueue(name, this.#replica.machine.at)
  }

  /** Examines the next portion of the existing names. Call this once for each scrape. */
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

  /** Returns the cluster time at which the oldest blocking hold was granted. */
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

  /**
   * Examines the name as a `once` key, with and without its `#` suffix, because clients of 0.9.0 stored a
   * key's state under suffixed names.
   */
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
