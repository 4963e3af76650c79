import type { Moment } from '../records/generated.js'

/**
 * The time of day, used only for schedules and displays. The leader sets it, and between settings it advances
 * with cluster time. Cluster time stands still without a leader, so a setting is valid only within its Raft
 * term.
 */
export class WallClock {
  setting: Moment | undefined
  term = 0
  /** The term of the entry that is being applied. */
  entryTerm = 0

  get isCurrent(): boolean {
    return this.isSetIn(this.entryTerm)
  }

  isSetIn(term: number): boolean {
    return this.setting !== undefined && this.term === term
  }

  /** Sets the clock. A duplicate of the last setting is ignored, because its time is stale by then. */
  set(now: Moment): void {
    if (this.isCurrent && now.wallMs === this.setting!.wallMs) return
    this.setting = now
    this.term = this.entryTerm
  }

  momentAt(at: number): Moment {
    const { setting } = this
    if (setting === undefined) return { wallMs: 0, at, doubtMs: 0 }
    return { wallMs: setting.wallMs + at - setting.at, at, doubtMs: setting.doubtMs }
  }
}

/**
 * Returns the time between two moments, by whichever clock shows more: cluster time misses outages, and the
 * wall clock can be set back. `doubtMs` is subtracted, so that correcting a slow wall clock does not count as
 * elapsed time.
 */
export function msSince(then: Moment, now: Moment): number {
  return Math.max(now.wallMs - then.wallMs - then.doubtMs, now.at - then.at)
}
