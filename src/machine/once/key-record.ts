/**
 * Looks up the recorded outcome of a `once` key. The lookup also reads the extra names in which release 0.9.0
 * stored outcomes.
 */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { WorkRules } from '../claims/grant-rule.js'
import type { Token } from '../commands/command.js'
import type { NameAttribute } from '../names/queues.js'
import type { StoredResultRecord } from '../records/generated.js'
import { isExcused, isMarked, type KeyNames, settlementOf } from './released-keys.js'

export interface KeyLifecycle extends KeyNames {
  readonly rules: WorkRules
  endAttribute(attribute: NameAttribute): void
}

export interface KeyRecord {
  readonly token: Token
  readonly data: string
  readonly run: number
  /** True if the outcome is unknown, and the host that ran the work may still record it. */
  readonly awaitsHost: boolean
}

const MARKED: KeyRecord = { token: 0, data: MARKERS.unknown, run: 0, awaitsHost: true }

/** Returns undefined if the key is free, or is currently held. */
export function recordOf(lifecycle: KeyLifecycle, key: string, priority = 0): KeyRecord | undefined {
  const queue = lifecycle.claims.queues.get(key)
  const own = queue?.storedResult
  const isDecided = queue?.granted.first !== undefined || (own !== undefined && own.data !== MARKERS.unknown)
  if (isDecided || !lifecycle.rules.recordsWork) return own && toKeyRecord(own)
  const settled = settlementOf(lifecycle, key)
  if (settled !== undefined) return toKeyRecord(settled)
  if (own !== undefined) return isExcused(lifecycle, own) ? undefined : toKeyRecord(own)
  return isMarked(lifecycle, key, priority) ? MARKED : undefined
}

/**
 * Deletes an `(unknown)` marker that was settled as not done. Call this before granting the key or storing a
 * result for it.
 */
export function dropExcusedMarker(lifecycle: KeyLifecycle, key: string): void {
  const own = lifecycle.claims.queues.get(key)?.storedResult
  if (own !== undefined && recordOf(lifecycle, key) === undefined) lifecycle.endAttribute(own)
}

function toKeyRecord({ token, data, run }: StoredResultRecord): KeyRecord {
  return { token, data, run, awaitsHost: run !== 0 && data === MARKERS.unknown }
}
