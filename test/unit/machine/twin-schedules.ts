/** The part of the naive model that knows when a scheduled run is due, and who begins it. */
import type {
  Acquire,
  AdvanceSchedules,
  ForgetSchedule,
  Offer,
  RunSchedule,
  ScheduleAdvance,
} from '../../../src/machine/commands/command.js'
import { isAllowed } from './twin-access.js'
import type { TwinClaim } from './twin-names.js'
import { TwinScheduleEnds } from './twin-schedule-ends.js'
import { keyOfTime, type TwinDue, type TwinSchedule } from './twin-schedule-records.js'

const HOUR_MS = 3_600_000

function dueAt(dueMs: number, times: string[]): TwinDue {
  return { dueMs, times, untilMs: dueMs && dueMs + HOUR_MS, waits: dueMs === 0 }
}

export class TwinSchedules extends TwinScheduleEnds {
  get knowsTime(): boolean {
    return this.clock?.term === this.term
  }

  advanceSchedules({ wallMs, doubtMs, schedules }: AdvanceSchedules): string {
    if (this.level < 8) return 'UNSUPPORTED'
    if (!this.knowsTime || wallMs !== this.clock!.wallMs)
      this.clock = { wallMs, at: this.at, doubtMs, term: this.term }
    for (const advance of schedules) {
      const schedule = this.scheduleOf(advance.name)
      if (schedule === undefined) continue
      const keptMs = Math.max(31 * 24 * HOUR_MS, ...schedule.times.map(({ everyMs }) => 3 * everyMs))
      if (
        advance.isAbandoned &&
        this.hostedTimes(schedule).length === 0 &&
        schedule.activeAt + keptMs <= this.at
      ) {
        this.removeSchedule(schedule)
        continue
      }
      this.clearNames([schedule.name])
      this.grantOwn()
      this.makeDue(schedule, advance)
      for (let k = 0; k < 8 && (this.ruleStep(schedule) || this.hostStep(schedule)); k++)
        this.reviewKey(schedule)
    }
    return 'accepted'
  }

  removeSchedule(schedule: TwinSchedule): void {
    this.schedules = this.schedules.filter((each) => each !== schedule)
    this.reviewKey(schedule)
  }

  makeDue(schedule: TwinSchedule, { dueMs, firstMissedMs, lastMissedMs, ...advance }: ScheduleAdvance): void {
    const times = advance.times.filter((key) => schedule.times.some((time) => time.key === key))
    const { pending, afterRepeat } = schedule
    if (this.level >= 9 && dueMs > 0 && pending?.dueMs === dueMs && !pending.isManual && times.length > 0) {
      if (times.some((key) => !pending.times.includes(key))) this.saw('a new expression took a time')
      pending.wasReplaced = false
      pending.times = schedule.times
        .map(({ key }) => key)
        .filter((key) => [...times, ...pending.times].includes(key))
    }
    if (times.length === 0 || dueMs <= schedule.lastDueMs || dueMs > this.now.wallMs) return
    const hasMissed = firstMissedMs > schedule.lastDueMs
    schedule.lastDueMs = dueMs
    if ((pending || afterRepeat) && this.isReplaced(schedule, times))
      return this.skip(schedule, dueAt(dueMs, times), 'dropped', hasMissed ? firstMissedMs : 0)
    for (const older of [pending, afterRepeat])
      if (older) this.skip(schedule, older, this.hasHost(schedule, older) ? 'superseded' : 'noHost')
    if (hasMissed)
      this.skip(schedule, dueAt(lastMissedMs, []), 'missed', firstMissedMs < lastMissedMs ? firstMissedMs : 0)
    const key = this.oldKey(schedule, dueAt(dueMs, times))!
    const isTaken = this.level >= 9 && (this.holders(key).length > 0 || this.found(key, 'storedResult'))
    if (isTaken) this.skip(schedule, dueAt(dueMs, times), 'oldHost')
    else this.makePending(schedule, dueAt(dueMs, times))
    this.reviewKey(schedule)
  }

  makePending(schedule: TwinSchedule, due: TwinDue): void {
    const { begun } = schedule
    const hadOutage = this.level >= 9 && begun && this.msSince(begun.start) > this.at - begun.start.at + 1_000
    const running = !schedule.queues && (this.isLate(due.dueMs) || hadOutage) ? begun?.claim : undefined
    const ttlMs = this.sessions.find(({ id }) => id === running?.session)?.ttlMs
    schedule.pending = {
      ...due,
      wasReplaced: this.level >= 9 && this.isReplaced(schedule, due.times),
      awaitsUntilAt: ttlMs ? this.at + 2 * ttlMs : 0,
    }
    schedule.afterRepeat = undefined
  }

  hasHost(schedule: TwinSchedule, { times }: TwinDue): boolean {
    return times.length === 0
      ? this.offersOf(schedule).length > 0
      : this.hostedTimes(schedule).some((key) => times.includes(key))
  }

  obstacle(schedule: TwinSchedule, ignoresAtLeast?: boolean): string {
    const { name, begun, atLeastMs } = schedule
    const cooldown = this.found(name, 'cooldown')
    if (this.found(name, 'suspension')) return 'suspended'
    if (begun?.claim) return 'running'
    if (this.firstClaim(name) || this.found(name, 'storedResult') || (cooldown && !cooldown.isOfRun))
      return 'held'
    return !ignoresAtLeast && begun && this.msSince(begun.start) < atLeastMs ? 'atLeast' : ''
  }

  /** Returns whether it has taken a step, as does the next. */
  ruleStep(schedule: TwinSchedule): boolean {
    const { reserved, pending, period } = schedule
    const isSetBack = schedule.lastDueMs > this.now.wallMs + 2_000
    if (reserved && reserved.untilAt <= this.at) {
      this.saw('a reservation lapsed')
      schedule.isOpenToAll = true
      this.leave(reserved.offer, 'cancelled')
    } else if (isSetBack !== (schedule.isClockReported ?? false)) {
      schedule.isClockReported = isSetBack
      if (isSetBack) this.addReport(schedule, 'heldUp', 'clockSetBack', schedule.lastDueMs)
      else schedule.reports = schedule.reports.filter(({ reason }) => reason !== 'clockSetBack')
    } else if (pending) return this.pendingStep(schedule, pending) || this.yieldsToPeriod(schedule, pending)
    else if (schedule.afterRepeat) this.makePending(schedule, schedule.afterRepeat)
    else if (schedule.begun?.claim || !schedule.times.some(({ key }) => key === 'every')) return false
    else if (period && this.msSince(period.start) < period.lengthMs) return false
    else this.makePending(schedule, dueAt(0, ['every']))
    return true
  }

  yieldsToPeriod(schedule: TwinSchedule, due: TwinDue): boolean {
    const { period, begun, times } = schedule
    if (!this.hostedTimes(schedule).includes('every') || !this.isReplaced(schedule, due.times)) return false
    if (begun?.claim || !times.some(({ key }) => key === 'every')) return false
    if (period && this.msSince(period.start) < period.lengthMs) return false
    this.skip(schedule, due, 'dropped')
    return true
  }

  pendingStep(schedule: TwinSchedule, due: TwinDue): boolean {
    const oldUse = this.oldUse(schedule, due)
    const obstacle = oldUse === 'held' ? 'oldHost' : this.obstacle(schedule, due.isManual || due.isRepeat)
    const { wallMs } = this.now
    if (oldUse === 'taken') this.skip(schedule, due, 'oldHost')
    else if (due.untilMs > 0 && !due.obstacle && wallMs >= due.untilMs)
      this.skip(schedule, due, this.hasHost(schedule, due) ? 'late' : 'noHost')
    else if (this.hasLeftoverFirst(schedule.name)) return false
    else if (obstacle === 'running' && this.at < (due.awaitsUntilAt ?? 0)) return false
    else if (obstacle && obstacle !== 'oldHost' && !due.waits && !schedule.queues)
      this.skip(schedule, due, obstacle)
    else if (obstacle === (due.obstacle ?? '')) return false
    else {
      if (due.obstacle && due.untilMs > 0) due.untilMs += Math.max(0, wallMs - due.heldSinceMs!)
      Object.assign(due, { obstacle, heldSinceMs: wallMs, waits: due.waits || obstacle === 'oldHost' })
      const isPeriod = due.dueMs === 0
      this.dropReport(schedule, 'heldUp')
      if (obstacle && obstacle !== 'oldHost' && !(isPeriod && obstacle === 'atLeast'))
        this.addReport(
          schedule,
          'heldUp',
          obstacle,
          due.dueMs,
          this.at + (isPeriod && obstacle !== 'suspended' ? 60_000 : 0),
        )
    }
    return true
  }

  /** To be asked when no rule applies. */
  isReady({ pending, name, begun, atLeastMs }: TwinSchedule): boolean {
    return (
      pending !== undefined &&
      !pending.obstacle &&
      !begun?.claim &&
      !(pending.awaitsAtLeast && begun && this.msSince(begun.start) < atLeastMs) &&
      !this.hasLeftoverFirst(name) &&
      (pending.notBeforeAt ?? 0) <= this.at
    )
  }

  nextOffer(schedule: TwinSchedule, times: string[]): TwinClaim | undefined {
    const waiting = this.offersOf(schedule).filter(
      (each) => each !== schedule.reserved?.offer && !this.isOver(each),
    )
    return waiting.find(({ offer }) => times.length === 0 || times.includes(keyOfTime(offer!)))
  }

  hostStep(schedule: TwinSchedule): boolean {
    const hasReport = schedule.reports.some(({ notBeforeAt }) => notBeforeAt <= this.at)
    const isFree = this.isReady(schedule) && !schedule.reserved
    const offer = hasReport
      ? this.nextOffer(schedule, [])
      : isFree
        ? this.nextOffer(schedule, schedule.pending!.times)
        : undefined
    if (offer === undefined) return false
    const { principal } = this.sessions.find(({ id }) => id === offer.session)!
    if (!isAllowed(this.policy, principal, 'acquire', schedule.name))
      this.answer(offer, 'PERMISSION_DENIED', 'cancelled')
    else if (hasReport) this.answer(offer, this.takeReport(schedule)!, 'cancelled')
    else {
      this.saw('a run was reserved')
      this.decide(offer, `askAgain ${offer.id}`)
      schedule.reserved = { offer, untilAt: this.at + 2_000 }
    }
    return true
  }

  takeReport(schedule: TwinSchedule): string | undefined {
    const report = schedule.reports.find(({ notBeforeAt }) => notBeforeAt <= this.at)
    if (report === undefined) return undefined
    this.saw(`reported ${report.about}`)
    if (report.reason === 'clockSetBack') this.saw('reported a clock that was set back')
    this.dropReport(schedule, report.about)
    return `reported ${report.about} ${report.reason} ${report.dueMs}`
  }

  offer(command: Acquire, offer: Offer): string {
    if (this.level < 8) return 'UNSUPPORTED'
    if (!this.knowsTime) return 'BUSY'
    const [name, key] = [command.names[0]!, keyOfTime(offer)]
    this.clearNames([name])
    this.grantOwn()
    if (this.hasLeftoverFirst(name)) return 'BUSY'
    const own = (): TwinClaim | undefined => {
      const claim = this.scheduleOf(name)?.reserved?.offer
      return claim?.session === command.session &&
        claim.offer!.run === offer.run &&
        keyOfTime(claim.offer!) === key
        ? claim
        : undefined
    }
    const refusal = own() ? undefined : this.checkOffer(name, key)
    if (refusal !== undefined) return refusal
    if (!this.scheduleOf(name)) {
      this.ids++
      this.schedules.push({
        name,
        times: [],
        atLeastMs: 0,
        queues: false,
        lastDueMs: 0,
        activeAt: 0,
        lines: [],
        reports: [],
      })
    }
    const schedule = this.scheduleOf(name)!
    Object.assign(schedule, { atLeastMs: offer.atLeastMs, activeAt: this.at })
    if (key === '') return this.obstacle(schedule) ? 'TIMEOUT' : this.beginRun(schedule, command, offer)
    this.register(schedule, offer)
    while (this.ruleStep(schedule)) this.reviewKey(schedule)
    this.register(schedule, offer)
    const [reserved, times] = [own(), schedule.pending?.times ?? []]
    const isFirst = reserved || schedule.isOpenToAll
    const isNext = isFirst || (!schedule.reserved && !this.nextOffer(schedule, times))
    const mayBegin = this.isReady(schedule) && isNext && (times.length === 0 || times.includes(key))
    let answer = mayBegin && isFirst ? undefined : this.takeReport(schedule)
    if (mayBegin && answer) schedule.isOpenToAll = true
    else if (mayBegin) answer = this.beginRun(schedule, command, offer)
    if (reserved) this.leave(reserved, 'cancelled')
    if (answer !== undefined) return answer
    return `queued ${Object.assign(this.enter(command.session, { ...command, names: [] }), { offer: { ...offer, name } }).id}`
  }

  checkOffer(name: string, key: string): string | undefined {
    const first = this.firstClaim(name)
    if (
      first?.kind === 'permits' ||
      first?.options.fingerprint !== undefined ||
      this.found(name, 'storedResult')
    )
      return 'CONFLICT'
    const schedule = this.scheduleOf(name)
    const others = schedule?.times.filter(
      (time) => time.key !== key && this.hostedTimes(schedule).includes(time.key),
    )
    return key !== '' && others?.length === 8 ? 'LIMIT' : undefined
  }

  register(schedule: TwinSchedule, offer: Offer): void {
    const known = schedule.times.find(({ key }) => key === keyOfTime(offer))
    schedule.queues = offer.queues
    this.shortenPeriod(schedule, offer.everyMs)
    const [{ pending }, hosted] = [schedule, [...this.hostedTimes(schedule), keyOfTime(offer)]]
    if (this.level >= 9 && pending?.times.length)
      pending.wasReplaced = !pending.times.some((key) => hosted.includes(key))
    if (known) return void Object.assign(known, { everyMs: offer.everyMs })
    const unhosted = schedule.times.findIndex(({ key }) => !this.hostedTimes(schedule).includes(key))
    if (schedule.times.length === 8) schedule.times.splice(unhosted, 1)
    schedule.times.push({ key: keyOfTime(offer), everyMs: offer.everyMs })
  }

  beginRun(schedule: TwinSchedule, command: Acquire, offer: Offer): string {
    const { cron, everyMs, atLeastMs, repeatable } = offer
    const due = keyOfTime(offer) === '' ? undefined : schedule.pending
    const cooldown = this.found(schedule.name, 'cooldown')
    if (cooldown) this.end(cooldown)
    const lockDelayMs = due ? Math.max(atLeastMs, repeatable ? 0 : everyMs) : 0
    const claim = this.enter(command.session, {
      ...command,
      options: { ...command.options, minHoldMs: atLeastMs, lockDelayMs },
    })
    claim.isRun = true
    this.hold(claim)
    this.granted(claim, 0)
    this.saw(due?.isRepeat ? 'a run was repeated' : due?.isManual ? 'a run began on request' : 'a run began')
    if (due?.isRepeat)
      for (const line of schedule.lines) if (line.run === schedule.begun?.offer.run) line.run = 0
    if (due) schedule.pending = undefined
    if (everyMs > 0) schedule.period = { start: this.now, lengthMs: everyMs }
    schedule.begun = { claim, offer, token: claim.token!, start: this.now, due }
    schedule.isOpenToAll = false
    this.dropReport(schedule, 'heldUp')
    this.reviewKey(schedule)
    return `began ${claim.id} token ${claim.token} due ${cron ? due!.dueMs : 0}`
  }

  operate(command: RunSchedule | ForgetSchedule): string {
    const { op, name } = command
    if (this.level < 8) return 'UNSUPPORTED'
    const schedule = this.scheduleOf(name)
    if (schedule === undefined) return 'NOT_HELD'
    if (!this.knowsTime) return 'BUSY'
    if (schedule.begun?.claim) return 'CONFLICT'
    const hosted = this.hostedTimes(schedule)
    if (op === 'forgetSchedule') {
      const { atLeastMs, queues, activeAt, reserved, heldKeys } = schedule
      const times = schedule.times.filter(({ key }) => hosted.includes(key))
      const kept = { name, times, atLeastMs, queues, activeAt, reserved, heldKeys }
      if (hosted.length === 0) this.removeSchedule(schedule)
      else
        this.schedules[this.schedules.indexOf(schedule)] = { ...kept, lastDueMs: 0, lines: [], reports: [] }
      if (hosted.length > 0) this.reviewKey(this.scheduleOf(name)!)
      return `done ${hosted.length}`
    }
    if (this.found(name, 'suspension')) return 'CONFLICT'
    if (!this.nextOffer(schedule, [])) return 'NOT_HELD'
    const waiting = [schedule.pending, schedule.afterRepeat].filter((due) => due !== undefined)
    if (waiting.some(({ times }) => !this.isReplaced(schedule, times))) return 'CONFLICT'
    const { wallMs } = this.now
    const hasCron = hosted.some((key) => key !== 'every')
    if (command.dueMs > (hasCron ? wallMs : 0)) return 'CONFLICT'
    const isHeld =
      !schedule.queues && !this.hasLeftoverFirst(name) && this.obstacle(schedule, true) === 'held'
    if (this.level >= 9 && hasCron && isHeld) return 'CONFLICT'
    for (const due of waiting) this.skip(schedule, due, 'dropped')
    const last = schedule.lines.findLast(({ outcome }) => outcome !== 'skipped')
    const isKnown = !last?.isOld || (last.reason !== 'givenBack' && schedule.begun?.token === last.token)
    const failedMs = this.level >= 9 && last && isKnown && last.outcome !== 'succeeded' ? last.dueMs : 0
    if (hasCron && failedMs > 0) this.saw('a failed time was run on request')
    const dueMs = hasCron ? command.dueMs || failedMs || wallMs : 0
    const isMixed = this.level >= 9 && hosted.includes('every')
    const times = schedule.times
      .map(({ key }) => key)
      .filter((key) => key !== 'every' && hosted.includes(key))
    schedule.pending = {
      ...dueAt(dueMs, isMixed ? times : []),
      untilMs: dueMs && wallMs + HOUR_MS,
      isManual: true,
    }
    return this.level >= 9 ? `runDue ${dueMs}` : 'done 1'
  }
}
