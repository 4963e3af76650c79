/** What is known of the work for a key. Every look at a key goes through this file, which also asks the names that 0.9.0 has left next to it. */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { WorkRules } from '../claims/grant-rule.js'
import type { Token } from '../commands/command.js'
import type { NameAttribute } from '../names/queues.js'
import type { StoredResultRecord } from '../records/generated.js'
import { isExcused, isMarked, type KeyNames, settlementOf } from './released-keys.js'

/** What these functions need of `ClaimLifecycle`. */
export interface KeyLifecycle extends KeyNames {
  readonly rules: WorkRules
  endAttribute(attribute: NameAttribute): void
}

export interface KeyRecord {
  readonly token: Token
  readonly data: string
  readonly run: number
  /** The outcome is unknown, and the host of the work may still record it. */
  readonly awaitsHost: boolean
}

const MARKED: KeyRecord = { token: 0, data: MARKERS.unknown, run: 0, awaitsHost: true }

/** Returns undefined if the key is free or held. */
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

/** Deletes an `(unknown)` that was settled as not done. It must precede whatever may grant the key or store a result for it. */
export function dropExcusedMarker(lifecycle: KeyLifecycle, key: string): void {
  const own = lifecycle.claims.queues.get(key)?.storedResult
  if (own !== undefined && recordOf(lifecycle, key) === undefined) lifecycle.endAttribute(own)
}

function toKeyRecord({ token, data, run }: StoredResultRecord): KeyRecord {
  return { token, data, run, awaitsHost: run !== 0 && data === MARKERS.unknown }
}
