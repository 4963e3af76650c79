/**
 * Up to release 0.9.0, clients recorded non-repeatable work in names next to its key. Nodes refuse new claims
 * on those names, but old logs and backups bring them back, so a one-time migration is not enough.
 * `key-record.ts` reads them through this file instead.
 *
 * - `KEY#running`, the mark, is held during the work, and stays in cooldown if its host is lost.
 * - `KEY#settled` has the result from an operator, or from work that was allowed to run again.
 * - `KEY#not-done-T` has a result if the work that left `(unknown)` under the token T had no effect.
 */
import { KEY_SUFFIXES } from '../../protocol/schema/work-keys.js'
import { isDue } from '../backlog/leftovers.js'
import type { Claims } from '../claims/claims.js'
import type { Acquire, SessionId } from '../commands/command.js'
import type { Queue } from '../names/queues.js'
import type { StoredResultRecord } from '../records/generated.js'

/** The fingerprint of settlements, which distinguishes them from users' keys with similar names. */
const SETTLEMENT_FINGERPRINT = '(settlement)'
const ABOUT = new RegExp(`${KEY_SUFFIXES.about}\\d+-[^#]*$`)
/**
 * A host of release 0.9.0 that has lost its key during the work acquires it again with this priority, to
 * store its result.
 */
export const RETAKE_PRIORITY = 255

export interface KeyNames {
  readonly at: number
  readonly claims: Claims
}

/** Returns the queue of `KEY#running`, if that name is held or in cooldown. */
export function markOf({ claims, at }: KeyNames, key: string): Queue | undefined {
  const mark = claims.queues.get(key + KEY_SUFFIXES.running)
  const isInCooldown = mark?.cooldown !== undefined && !isDue(mark.cooldown, at)
  return isInCooldown || mark?.granted.first !== undefined ? mark : undefined
}

/**
 * True if a client tries to acquire `KEY#running` although it has lost KEY. If it does not know of the loss
 * yet, a grant would make it begin the work.
 */
export function isLateMark({ claims }: KeyNames, session: SessionId, { names, options }: Acquire): boolean {
  const mark = names[0]!
  if (options.fingerprint !== undefined || !mark.endsWith(KEY_SUFFIXES.running)) return false
  const key = claims.queues.get(mark.slice(0, -KEY_SUFFIXES.running.length))
  const holder = key?.granted.first?.claim
  if (holder === undefined) return key?.storedResult !== undefined
  return holder.options.fingerprint !== undefined && holder.session !== session
}

/** True if the record settles or describes another key. */
export function belongsToOtherKey({ name, fingerprint }: StoredResultRecord): boolean {
  return fingerprint === SETTLEMENT_FINGERPRINT || ABOUT.test(name)
}

export function isMarked(lifecycle: KeyNames, key: string, priority: number): boolean {
  return priority !== RETAKE_PRIORITY && markOf(lifecycle, key) !== undefined
}

export function settlementOf(lifecycle: KeyNames, key: string): StoredResultRecord | undefined {
  return settlementIn(lifecycle, key + KEY_SUFFIXES.settled)
}

/** True if this `(unknown)` marker was settled as not done. */
export function isExcused(lifecycle: KeyNames, { name, token }: StoredResultRecord): boolean {
  const isSettled = settlementIn(lifecycle, name + KEY_SUFFIXES.notDone + token) !== undefined
  return isSettled && markOf(lifecycle, name) === undefined
}

function settlementIn({ claims, at }: KeyNames, name: string): StoredResultRecord | undefined {
  const result = claims.queues.get(name)?.storedResult
  return result?.fingerprint === SETTLEMENT_FINGERPRINT && !isDue(result, at) ? result : undefined
}
