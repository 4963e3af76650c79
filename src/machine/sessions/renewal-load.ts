import type { SessionRecord } from '../records/generated.js'

/** The load of one renewal per second. Loads are whole numbers, so their sum does not drift. */
export const LOAD_PER_RENEWAL = 1_000_000
/** A shorter TTL counts as this one. Otherwise a few hundred sessions could keep all others out. */
const TTL_MS_MIN = 1_000

/** Clients renew their sessions and leases three times in each TTL. */
export function renewalLoadOf({ use, ttlMs }: Pick<SessionRecord, 'use' | 'ttlMs'>): number {
  if (use !== 'client' && use !== 'lease') return 0
  return Math.floor((3 * 1_000 * LOAD_PER_RENEWAL) / Math.max(ttlMs, TTL_MS_MIN))
}
