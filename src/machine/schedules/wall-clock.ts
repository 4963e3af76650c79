import type { Moment } from '../records/generated.js'

/**
 * The time of day, for schedules and displays only. The leader sets it, and in between it runs with the cluster time. That stands still
 * without a leader, so the clock counts only in the term in which it was set.
 */
export class WallClock {
  /** Undefined until it is set for the first time. */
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

  /** A command that the leader has repeated has the time of its first copy, which has passed. */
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
 * The wall clock counts an outage, and the cluster clock is never set back. So the greater figure is the right one. The correction of a
 * wall clock that was in doubt is not time that has passed.
 */
export function msSince(then: Moment, now: Moment): number {
  return Math.max(now.wallMs - then.wallMs - then.doubtMs, now.at - then.at)
}
