import type { SessionRecord } from '../records/generated.js'

/** The load of one renewal per second. This scale makes loads integers, so that their sum does not drift. */
export const LOAD_PER_RENEWAL = 1_000_000
/**
 * A shorter TTL counts as this long. Otherwise a few hundred sessions could use up the whole allowed load.
 */
const TTL_MS_MIN = 1_000

/** The load assumes that clients renew their sessions and leases three times per TTL. */
export function renewalLoadOf({ use, ttlMs }: Pick<SessionRecord, 'use' | 'ttlMs'>): number {
  if (use !== 'client' && use !== 'lease') return 0
  return Math.floor((3 * 1_000 * LOAD_PER_RENEWAL) / Math.max(ttlMs, TTL_MS_MIN))
}
