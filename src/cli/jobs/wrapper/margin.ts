const MARGIN_MS = 2_000
/** The margin is at least this share of the TTL. */
const MARGIN_SHARE = 1 / 5
/** The client allows no greater share of the TTL, so that renewals have time to be answered. */
const MARGIN_SHARE_MAX = 1 / 3
/** The command gets this share of the margin. The rest is for late timers, for the KILL itself, and for clocks that differ. */
const GRACE_SHARE = 0.7
const GRACE_MS_MAX = 30_000

/**
 * How long before the cluster could grant the lock to another client the command is sent TERM, in ms: two seconds or a fifth of
 * the TTL, whichever is more, but at most a third of the TTL.
 */
export function lostMarginMs(ttlMs: number): number {
  return Math.min(Math.max(MARGIN_MS, ttlMs * MARGIN_SHARE), ttlMs * MARGIN_SHARE_MAX)
}

/** From TERM to KILL, in ms. KILL is sent before the margin is used up. */
export function graceMs(ttlMs: number): number {
  return Math.min(lostMarginMs(ttlMs) * GRACE_SHARE, GRACE_MS_MAX)
}
