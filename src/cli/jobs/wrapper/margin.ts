const MARGIN_MS = 2_000
/** The margin (see `lostMarginMs`) is at least this share of the TTL. */
const MARGIN_SHARE = 1 / 5
/** The client caps the margin at this share of the TTL, to leave time for renewals. */
const MARGIN_SHARE_MAX = 1 / 3
/**
 * The share of the margin that the command gets for stopping. The rest covers late timers, SIGKILL itself and
 * clock differences.
 */
const GRACE_SHARE = 0.7
const GRACE_MS_MAX = 30_000

/**
 * Returns the time from sending SIGTERM to the command until the cluster could grant the lock to another
 * client.
 */
export function lostMarginMs(ttlMs: number): number {
  return Math.min(Math.max(MARGIN_MS, ttlMs * MARGIN_SHARE), ttlMs * MARGIN_SHARE_MAX)
}

/** Returns the time from SIGTERM to SIGKILL, which is shorter than the margin. */
export function graceMs(ttlMs: number): number {
  return Math.min(lostMarginMs(ttlMs) * GRACE_SHARE, GRACE_MS_MAX)
}
