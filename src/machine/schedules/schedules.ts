/** The records of all schedules, and the offers that wait for their runs. */
import { hashOfKey, LinearHashMap } from '../../collections/linear-hash-map.js'
import { OrderedKeys } from '../../collections/ordered-keys.js'
import type { UserUsages } from '../access/user-usage.js'
import type { Offer } from '../commands/command.js'
import { scheduleBytes } from '../held-bytes.js'
import type { Claim } from '../names/queues.js'
import type { Bookkeeping, ChangeTracker } from '../records/dirty-records.js'
import type { PendingRun, ScheduleRecord } from '../records/generated.js'
import { WallClock } from './wall-clock.js'

export interface ScheduleEntry extends ScheduleRecord, Bookkeeping {
  /** The waiting offers by time key, oldest first. No set is empty. Checkpoints store offers as claims. */
  readonly offers: Map<string, Set<Claim>>
}

export type ScheduleChanges = Partial<Omit<ScheduleRecord, 'kind' | 'id' | 'name' | 'user'>>

export const NO_HISTORY = {
  lastDueMs: 0,
  period: undefined,
  pending: undefined,
  afterRepeat: undefined,
  isOpenToAll: false,
  begun: undefined,
  runs: [],
  reports: [],
  isClockReported: false,
  hasFailed: false,
  lastSuccessMs: 0,
  owedSinceMs: 0,
  restoredAt: undefined,
} as const satisfies ScheduleChanges

/**
 * The key (see `timeKeyOf`) that all periods of a schedule share. The host that begins a run decides how long
 * the next period is.
 */
export const PERIOD_KEY = 'every'

/**
 * Identifies a cron expression or a period within its schedule. The key is '' for a host with its own
 * scheduler.
 */
export function timeKeyOf({ cron, timeZone, everyMs }: Pick<Offer, 'cron' | 'timeZone' | 'everyMs'>): string {
  if (cron !== '') return `${cron} ${timeZone}`
  return everyMs > 0 ? PERIOD_KEY : ''
}

export function isRunning({ begun }: Pick<ScheduleEntry, 'begun'>): boolean {
  return begun !== undefined && begun.claim !== 0
}

export function hasHostFor(schedule: ScheduleEntry, key: string): boolean {
  return schedule.offers.has(key) || (isRunning(schedule) && schedule.begun!.time === key)
}

export function hostCountOf(schedule: ScheduleEntry): number {
  let count = isRunning(schedule) ? 1 : 0
  for (const offers of schedule.offers.values()) count += offers.size
  return count
}

/**
 * True if the schedule has hosts, but none offers these time keys, as happens after a change of the cron
 * expression.
 */
export function areReplaced(schedule: ScheduleEntry, keys: readonly string[]): boolean {
  return keys.length > 0 && hostCountOf(schedule) > 0 && !keys.some((key) => hasHostFor(schedule, key))
}

/**
 * True if the run is obsolete, because the hosts have switched to other times. While the schedule has no
 * hosts, `wasReplaced` decides.
 */
export function isReplaced(schedule: ScheduleEntry, { times, wasReplaced }: PendingRun): boolean {
  return hostCountOf(schedule) === 0 ? wasReplaced : areReplaced(schedule, times)
}

export class Schedules {
  readonly clock = new WallClock()
  /** The names of all schedules, ordered by code units. */
  readonly names: OrderedKeys<string>
  heldBytes = 0
  readonly #byName: LinearHashMap<ScheduleEntry>
  readonly #dirtyRecords: ChangeTracker<ScheduleEntry>
  readonly #usages: UserUsages

  constructor(dirtyRecords: ChangeTracker<ScheduleEntry>, usages: UserUsages, hashSeed: number) {
    this.#dirtyRecords = dirtyRecords
    this.#usages = usages
    this.#byName = new LinearHashMap(hashSeed)
    this.names = new OrderedKeys((name) => hashOfKey(hashSeed, name))
  }

  get size(): number {
    return this.#byName.size
  }

  get(name: string): ScheduleEntry | undefined {
    return this.#byName.get(name)
  }

  /** The order may differ between nodes. */
  values(): IterableIterator<ScheduleEntry> {
    return this.#byName.values()
  }

  create(record: ScheduleRecord): ScheduleEntry {
    const schedule = this.#add(record)
    this.#dirtyRecords.touch(schedule)
    return schedule
  }

  restore(record: ScheduleRecord): void {
    this.#add(record).isRecorded = true
  }

  /** Replaces fields of the schedule. Their values must never be mutated in place. */
  update(schedule: ScheduleEntry, changes: ScheduleChanges): void {
    this.#dirtyRecords.touch(schedule)
    this.heldBytes -= scheduleBytes(schedule)
    Object.assign(schedule, changes)
    this.heldBytes += scheduleBytes(schedule)
  }

  /** The schedule must have no offers. */
  remove(schedule: ScheduleEntry): void {
    this.#dirtyRecords.remove(schedule)
    this.#byName.delete(schedule.name)
    this.#count(schedule, -1)
  }

  addOffer(claim: Claim): void {
    const { offers } = this.get(claim.names[0]!)!
    const key = timeKeyOf(claim.offer!)
    offers.set(key, (offers.get(key) ?? new Set<Claim>()).add(claim))
  }

  removeOffer(claim: Claim): void {
    const { offers } = this.get(claim.names[0]!)!
    const key = timeKeyOf(claim.offer!)
    offers.get(key)!.delete(claim)
    if (offers.get(key)!.size === 0) offers.delete(key)
  }

  #add(record: ScheduleRecord): ScheduleEntry {
    const schedule: ScheduleEntry = {
      ...record,
      offers: new Map(),
      isRecorded: false,
      isGone: false,
      dirty: undefined,
    }
    this.#byName.set(schedule.name, schedule)
    this.#count(schedule, 1)
    return schedule
  }

  #count(schedule: ScheduleEntry, sign: 1 | -1): void {
    this.names.toggle(schedule.name)
    this.#usages.countAttribute(schedule.user, sign)
    this.heldBytes += sign * scheduleBytes(schedule)
  }
}
