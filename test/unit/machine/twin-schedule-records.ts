/** The part of the naive model that keeps the records of schedules, with every run that they ever had, and shares them with old hosts. */
import type { Offer } from '../../../src/machine/commands/command.js'
import { NOTHING, type TwinClaim } from './twin-names.js'
import { TwinOnce } from './twin-once.js'

export interface TwinMoment {
  wallMs: number
  at: number
  doubtMs: number
}

export interface TwinDue {
  dueMs: number
  /** Empty: any host may run it. */
  times: string[]
  untilMs: number
  waits: boolean
  isManual?: boolean
  isRepeat?: boolean
  notBeforeAt?: number
  obstacle?: string
  heldSinceMs?: number
  /** It has come late, and waits until this cluster time for the run in progress. */
  awaitsUntilAt?: number
  wasReplaced?: boolean
  awaitsAtLeast?: boolean
}

export interface TwinLine {
  outcome: string
  reason: string
  dueMs: number
  firstDueMs?: number
  isManual?: boolean
  run?: number
  token?: number
  endMs: number
  /** It has been pushed out of the newest 20. */
  isOld?: boolean
}

export interface TwinSchedule {
  name: string
  times: { key: string; everyMs: number }[]
  atLeastMs: number
  queues: boolean
  lastDueMs: number
  activeAt: number
  lines: TwinLine[]
  reports: { about: string; reason: string; dueMs: number; notBeforeAt: number }[]
  period?: { start: TwinMoment; lengthMs: number }
  pending?: TwinDue
  afterRepeat?: TwinDue
  reserved?: { offer: TwinClaim; untilAt: number }
  /** `claim` is undefined once it has ended. */
  begun?: { claim?: TwinClaim; offer: Offer; token: number; start: TwinMoment; due?: TwinDue }
  isOpenToAll?: boolean
  isClockReported?: boolean
  heldKeys?: string[]
}

export function keyOfTime({ cron, timeZone, everyMs }: Offer): string {
  return cron ? `${cron} ${timeZone}` : everyMs ? 'every' : ''
}

export class TwinScheduleRecords extends TwinOnce {
  schedules: TwinSchedule[] = []
  term = 0
  clock: (TwinMoment & { term: number }) | undefined

  get now(): TwinMoment {
    const wallMs = this.clock ? this.clock.wallMs + this.at - this.clock.at : 0
    return { wallMs, at: this.at, doubtMs: this.clock?.doubtMs ?? 0 }
  }

  msSince({ wallMs, at, doubtMs }: TwinMoment): number {
    return Math.max(this.now.wallMs - wallMs - doubtMs, this.at - at)
  }

  scheduleOf(name: string | undefined): TwinSchedule | undefined {
    return this.schedules.find((each) => each.name === name)
  }

  offersOf({ name }: TwinSchedule): TwinClaim[] {
    return this.claims.filter(({ offer }) => offer?.name === name)
  }

  /** The times of all hosts, whether they wait or run. */
  hostedTimes(schedule: TwinSchedule): string[] {
    const running = schedule.begun?.claim ? [schedule.begun.offer] : []
    return [...this.offersOf(schedule).map(({ offer }) => offer!), ...running].map(keyOfTime)
  }

  isReplaced(schedule: TwinSchedule, times: string[]): boolean {
    const hosted = this.hostedTimes(schedule)
    return times.length > 0 && hosted.length > 0 && !times.some((key) => hosted.includes(key))
  }

  kept({ lines }: TwinSchedule): TwinLine[] {
    return lines.slice(-21).filter(({ isOld }) => !isOld)
  }

  addLine(schedule: TwinSchedule, line: TwinLine): void {
    this.saw(`run ${line.outcome} ${line.reason}`.trim())
    schedule.lines.push(line)
    const kept = this.kept(schedule)
    if (kept.length > 20) kept[0]!.isOld = true
  }

  dropReport(schedule: TwinSchedule, about: string): void {
    schedule.reports = schedule.reports.filter((each) => each.about !== about)
  }

  addReport(schedule: TwinSchedule, about: string, reason: string, dueMs: number, notBeforeAt = 0): void {
    this.dropReport(schedule, about)
    schedule.reports.push({ about, reason, dueMs, notBeforeAt })
  }

  skip(schedule: TwinSchedule, due: TwinDue, cause: string, firstDueMs = 0): void {
    const isRemembered = this.level >= 9 && due.wasReplaced && this.hostedTimes(schedule).length === 0
    const reason =
      cause !== 'oldHost' && (isRemembered || this.isReplaced(schedule, due.times)) ? 'dropped' : cause
    if (due === schedule.pending) {
      schedule.pending = undefined
      this.dropReport(schedule, 'heldUp')
    }
    if (due === schedule.afterRepeat) schedule.afterRepeat = undefined
    const { dueMs, isManual } = due
    const joined = this.joinsLastLine(schedule, due, reason, firstDueMs) ? schedule.lines.pop()! : undefined
    this.addLine(schedule, {
      outcome: 'skipped',
      reason,
      dueMs,
      firstDueMs: joined ? joined.firstDueMs || joined.dueMs : firstDueMs,
      isManual,
      endMs: this.now.wallMs,
    })
    if (reason === 'dropped') schedule.times = schedule.times.filter(({ key }) => !due.times.includes(key))
    else if (reason !== 'oldHost') {
      const living = this.offersOf(schedule).filter((each) => !this.isOver(each))
      const ttls = living.map(({ session }) => this.sessions.find(({ id }) => id === session)!.ttlMs)
      const isAtOnce = dueMs > 0 && !isManual && !due.awaitsUntilAt
      const isOfOutage =
        reason === 'missed' || reason === 'late' || (isAtOnce && this.isLate(schedule.lastDueMs))
      this.addReport(schedule, 'skipped', reason, dueMs, isOfOutage ? this.at + 2 * Math.max(0, ...ttls) : 0)
    } else if (
      this.level < 9 &&
      this.found(this.oldKey(schedule, due)!, 'storedResult')?.data === '(unknown)'
    )
      this.addReport(schedule, 'interrupted', reason, dueMs, 0)
    this.reviewKey(schedule)
  }

  isLate(dueMs: number): boolean {
    return this.level >= 9 && dueMs > 0 && this.now.wallMs > dueMs + 1_000
  }

  joinsLastLine(schedule: TwinSchedule, due: TwinDue, reason: string, firstDueMs: number): boolean {
    const { pending, afterRepeat, begun, lines } = schedule
    const last = lines.at(-1)
    if (this.level < 9 || last?.outcome !== 'skipped' || last.reason !== reason) return false
    if (last.isManual || due.isManual || last.dueMs === 0 || last.dueMs >= (firstDueMs || due.dueMs))
      return false
    if (begun?.claim && begun.start.wallMs > last.endMs) return false
    const open = [pending, afterRepeat, begun?.claim && begun.due]
    if (open.some((each) => each && each.dueMs > last.dueMs && each.dueMs < due.dueMs)) return false
    this.saw('skipped times were joined')
    return true
  }

  // ---- hosts of 0.10.0

  /** The level is about to rise to 9. */
  retireOldHosts(): void {
    for (const schedule of this.schedules) {
      const { pending } = schedule
      if (pending && this.oldUse(schedule, pending)) {
        this.saw('a time was left to an old host')
        this.skip(schedule, pending, 'oldHost')
      }
      for (const key of schedule.heldKeys ?? []) {
        const cooldown = this.found(key, 'cooldown')
        if (cooldown?.isOfRun) this.end(cooldown)
      }
      schedule.heldKeys = []
    }
  }

  isTimeKey(key: string): boolean {
    const [name, time] = key.split('@')
    const hasCron = this.scheduleOf(name)?.times.some(({ everyMs }) => everyMs === 0)
    if (this.level < 9 || time === undefined || !hasCron) return false
    this.saw('an old host was refused')
    return true
  }

  oldKey({ name }: TwinSchedule, due: TwinDue | undefined): string | undefined {
    return due && !due.isManual ? `${name}@${new Date(due.dueMs).toISOString()}` : undefined
  }

  oldUse(schedule: TwinSchedule, due: TwinDue): string | undefined {
    const key = due.dueMs > 0 && this.level < 9 ? this.oldKey(schedule, due) : undefined
    if (key === undefined) return undefined
    const [result, cooldown] = [this.found(key, 'storedResult'), this.found(key, 'cooldown')]
    if (result !== undefined) return result.data === '(unknown)' && cooldown ? 'held' : 'taken'
    const isOurs = this.holders(key).length === 0 && cooldown?.isOfRun
    return !isOurs && (this.firstClaim(key) || cooldown) ? 'held' : undefined
  }

  keyHeldUntil(schedule: TwinSchedule, key: string): number {
    const { begun, pending, reserved } = schedule
    if (begun?.claim && this.oldKey(schedule, begun.due) === key) return Number.MAX_SAFE_INTEGER
    if (this.oldKey(schedule, pending) !== key) return 0
    return reserved ? Number.MAX_SAFE_INTEGER : (pending!.notBeforeAt ?? 0)
  }

  override isSchedule(name: string): boolean {
    if (this.scheduleOf(name)) this.saw('work met a schedule')
    return this.scheduleOf(name) !== undefined || this.isTimeKey(name)
  }

  override holdBackOldHost(key: string): void {
    const schedule = this.scheduleOf(key.split('@')[0])
    if (this.level >= 9 || schedule === undefined || this.keyHeldUntil(schedule, key) <= this.at) return
    if (this.holders(key).length > 0 || this.found(key, 'cooldown') || this.found(key, 'storedResult')) return
    this.saw('an old host waits')
    schedule.heldKeys = [...(schedule.heldKeys ?? []).filter((each) => each !== key), key]
    this.reviewKey(schedule)
  }

  reviewKey(schedule: TwinSchedule): void {
    for (const name of schedule.heldKeys ?? []) {
      const until = this.schedules.includes(schedule) ? this.keyHeldUntil(schedule, name) : 0
      const cooldown = this.found(name, 'cooldown')
      if (until <= this.at) {
        if (cooldown?.isOfRun) this.end(cooldown)
        schedule.heldKeys = schedule.heldKeys!.filter((each) => each !== name)
      } else if (cooldown?.until !== until)
        this.keep({ ...NOTHING, kind: 'cooldown', name, until, isOfRun: true })
    }
  }

  override answerFor(claim: Pick<TwinClaim, 'names' | 'options'>): string | undefined {
    const answer = super.answerFor(claim)
    const { fingerprint, priority } = claim.options
    if (answer !== undefined || fingerprint === undefined || this.recordOf(claim.names[0]!, priority))
      return answer
    if (this.level >= 9) return this.isTimeKey(claim.names[0]!) ? 'CONFLICT' : undefined
    const [name, time] = claim.names[0]!.split('@')
    const schedule = this.scheduleOf(name)
    if (schedule === undefined || time === undefined) return undefined
    const open = [schedule.pending, schedule.begun?.claim && schedule.begun.due]
    if (open.some((due) => this.oldKey(schedule, due) === claim.names[0])) return undefined
    const ms = Date.parse(time)
    const kept = this.kept(schedule)
    const line = kept.findLast(
      ({ dueMs, firstDueMs, isManual }) => !isManual && (firstDueMs || dueMs) <= ms && ms <= dueMs,
    )
    if (line === undefined)
      return kept.length === 20 && ms <= schedule.lastDueMs ? "storedResult 0 '0'" : undefined
    if (line.outcome === 'skipped') return line.reason === 'oldHost' ? "storedResult 0 '0'" : undefined
    this.saw('an old host found a run')
    return `storedResult ${line.token} '${line.outcome === 'interrupted' ? '(unknown)' : line.endMs}'`
  }
}
