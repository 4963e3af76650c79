import { isDeepStrictEqual } from 'node:util'
import type { EntryResult } from '../../../src/machine/machine.js'
import { TURN_MS_MAX } from '../../../src/replica/cluster-clock.js'
import { DRIFT_MAX } from '../../../src/testing/simulated/process.js'
import type { History } from './history.js'
import type { EntryTimes, LogModel } from './log-model.js'
import type { Stamp } from './site.js'

/** Every node that applies the entry must have the same result. */
export function checkSame(log: LogModel, index: number, applied: EntryResult, history: History): void {
  const known = log.applied.get(index)
  if (!isDeepStrictEqual(known, applied))
    history.broken('state machine safety: nodes differ', { index, known, applied })
}

/** The cluster's clock counts whole milliseconds. */
export const ROUNDING_MS = 2

/** In true time: `renewalSentMs` is when the client sent the newest renewal that was acknowledged to it. */
export function checkNotEarlyInTrueTime(
  entry: EntryTimes,
  nowMs: number,
  renewalSentMs: (session: number) => number | undefined,
  history: History,
): void {
  for (const session of entry.sessionsEnded) {
    const sentMs = renewalSentMs(session.id)
    if (session.end !== 'expired' || sentMs === undefined) continue
    const lastedMs = nowMs - sentMs
    if (lastedMs < session.ttlMs / (1 + DRIFT_MAX) - ROUNDING_MS)
      history.broken('P7 honest TTL: expired early, in true time', { lastedMs, session })
  }
}

/**
 * The cluster's clock is the live time of its leader. It never runs ahead of the time in which the leader's
 * process was running; a stop of the process counts as one sleep, until a heartbeat at most, and one long turn of its event loop.
 */
export function checkLiveTime(before: Stamped, entry: Stamped, sleepMsMax: number, history: History): void {
  const { stamp } = entry
  if (stamp === undefined || before.stamp === undefined || stamp.term !== before.stamp.term) return
  const livedMs = stamp.awakeMs - before.stamp.awakeMs
  const stallsMs = (stamp.stops - before.stamp.stops) * (sleepMsMax + TURN_MS_MAX)
  // The clock is read when a turn begins, and the entry is seen at its end.
  if (entry.at - before.at > livedMs * (1 + DRIFT_MAX) + stallsMs + TURN_MS_MAX + ROUNDING_MS)
    history.broken('P7 honest TTL: the cluster’s clock runs ahead', { before, entry, livedMs })
}

/** The cluster time of an entry, and how long its leader had been running. */
export interface Stamped {
  readonly at: number
  readonly stamp: Stamp | undefined
}

/** By P7, the longest that a session may outlive its TTL while there is a leader. */
function latenessMsMax(ttlMs: number): number {
  return 250 + ttlMs * 0.01
}

/** A time without faults. */
export interface Calm {
  /** There has been a leader without interruption since then. */
  readonly sinceMs: number
  /** The longest time in which it proposed nothing, because it was transferring its leadership. */
  readonly pausedMs: number
}

/** Sessions must not expire later than promised. */
export function checkNotLate(entry: EntryTimes, { sinceMs, pausedMs }: Calm, history: History): void {
  for (const session of entry.sessionsEnded) {
    if (session.end !== 'expired') continue
    const lateMs = session.overAtMs! - Math.max(session.renewedAtMs, sinceMs) - session.ttlMs - pausedMs
    if (lateMs > latenessMsMax(session.ttlMs))
      history.broken('P7 honest TTL: expired late', { lateMs, session })
  }
}

/** The same for all other deadlines: wait limits, cooldowns, suspensions, stored results. */
const LATE_MS_MAX = 250

export function checkDueInTime(
  entry: EntryTimes,
  nowMs: number,
  { sinceMs, pausedMs }: Calm,
  history: History,
): void {
  if (nowMs - sinceMs < LATE_MS_MAX) return
  for (const until of entry.due) {
    // What the cluster's clock has counted since the deadline, without faults.
    const lateMs = entry.at - until - pausedMs
    if (lateMs > LATE_MS_MAX) history.broken('a deadline was handled late', { lateMs, until, entry })
  }
}
