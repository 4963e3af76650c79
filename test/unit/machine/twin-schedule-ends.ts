/** The part of the naive model that knows how offers and scheduled runs end. */
import type { Acquire, Finish, Settle } from '../../../src/machine/commands/command.js'
import type { TwinClaim } from './twin-names.js'
import { type TwinDue, type TwinSchedule, TwinScheduleRecords } from './twin-schedule-records.js'

export class TwinScheduleEnds extends TwinScheduleRecords {
  override costOf(claim: TwinClaim): number {
    return claim.offer ? 1 : super.costOf(claim)
  }

  /** An offer that was told to ask again has had its reply. */
  override answer(claim: TwinClaim, outcome: string, reason: string): void {
    if (this.schedules.some(({ reserved }) => reserved?.offer === claim)) this.leave(claim, reason)
    else super.answer(claim, outcome, reason)
  }

  override leave(claim: TwinClaim, reason: string, cooldownMs = 0): void {
    if (!claim.offer && !claim.isRun) return super.leave(claim, reason, cooldownMs)
    const schedule = this.scheduleOf(claim.offer?.name ?? claim.names[0])!
    const ids = this.ids
    super.leave(claim, reason)
    schedule.activeAt = this.at
    if (schedule.reserved?.offer === claim) schedule.reserved = undefined
    if (claim.isRun) {
      this.markCooldown(schedule, ids)
      this.startCooldown(schedule.name, this.at + cooldownMs)
    }
    const isInterrupted = schedule.begun?.claim === claim && reason !== 'cancelled'
    if (schedule.begun?.claim === claim && reason === 'cancelled') this.undo(schedule)
    else if (isInterrupted) this.interrupt(schedule, claim, reason)
    this.reviewKey(schedule)
    if (isInterrupted && reason !== 'forced' && !schedule.begun!.offer.repeatable) this.coolDown(schedule)
  }

  coolDown(schedule: TwinSchedule): void {
    const { period, begun } = schedule
    const ids = this.ids
    if (period && begun!.offer.everyMs > 0)
      this.startCooldown(schedule.name, this.at + period.lengthMs - this.msSince(period.start))
    this.markCooldown(schedule, ids)
  }

  /** A cooldown that is newer than this id is that of a run. */
  markCooldown({ name }: TwinSchedule, ids: number): void {
    const cooldown = this.found(name, 'cooldown')
    if (cooldown !== undefined && cooldown.id > ids) cooldown.isOfRun = true
  }

  interrupt(schedule: TwinSchedule, claim: TwinClaim, endReason: string): void {
    const reason = ['forced', 'released'].includes(endReason) ? endReason : 'lost'
    const { offer, due } = schedule.begun!
    const graceMs = reason === 'lost' ? this.sessions.find(({ id }) => id === claim.session)!.ttlMs : 0
    const passedMs = this.level >= 9 ? this.msSince(schedule.begun!.start) : 0
    const waitMs = reason === 'lost' ? Math.max(graceMs, schedule.atLeastMs - passedMs) : 0
    this.endRun(schedule, 'interrupted', reason)
    if (due === undefined) return
    this.addReport(schedule, 'interrupted', reason, due.dueMs, this.at + graceMs)
    const awaitsAtLeast = this.level >= 9 && reason === 'lost'
    const notBeforeAt = this.at + (awaitsAtLeast ? graceMs : waitMs)
    if (offer.repeatable && reason !== 'forced')
      this.repeatRun(schedule, { ...due, awaitsAtLeast }, notBeforeAt, waitMs)
  }

  /** Returns false if it yields to a later time. */
  repeatRun(schedule: TwinSchedule, due: TwinDue, notBeforeAt: number, waitMs: number): boolean {
    if (schedule.pending && !schedule.pending.awaitsUntilAt) return false
    if (schedule.pending) this.saw('a repeat came before a late time')
    schedule.afterRepeat = schedule.pending ?? schedule.afterRepeat
    const untilMs = due.untilMs && (this.level >= 9 ? this.now.wallMs + 3_600_000 : due.untilMs) + waitMs
    schedule.pending = { ...due, isRepeat: true, notBeforeAt, untilMs, awaitsUntilAt: 0, wasReplaced: false }
    return true
  }

  shortenPeriod({ period, begun }: TwinSchedule, everyMs: number): void {
    if (this.level < 9 || !period || everyMs === 0 || everyMs >= period.lengthMs) return
    if (begun?.offer.everyMs && everyMs >= begun.offer.everyMs) return
    this.saw('a period was shortened')
    period.lengthMs = everyMs
  }

  endRun(schedule: TwinSchedule, outcome: string, reason: string): void {
    const { start, offer, token, due } = schedule.begun!
    const tookMs = this.msSince(start)
    const endMs = start.wallMs + tookMs
    schedule.begun!.claim = undefined
    if (offer.everyMs > 0 && tookMs >= offer.everyMs && !schedule.queues) {
      this.addLine(schedule, { outcome: 'skipped', reason: 'running', dueMs: 0, endMs })
      schedule.period = { start, lengthMs: tookMs - (tookMs % offer.everyMs) + offer.everyMs }
    }
    for (const waiting of this.offersOf(schedule)) this.shortenPeriod(schedule, waiting.offer!.everyMs)
    this.addLine(schedule, {
      outcome,
      reason,
      dueMs: due?.dueMs ?? 0,
      isManual: due?.isManual,
      run: offer.run,
      token,
      endMs,
    })
  }

  undo(schedule: TwinSchedule): void {
    const { due } = schedule.begun!
    this.saw('run not done')
    schedule.begun = undefined
    schedule.activeAt = this.at
    if (due && !this.repeatRun(schedule, { ...due, awaitsAtLeast: false }, 0, 0))
      this.skip(schedule, { ...due, times: [] }, 'superseded')
  }

  override recordOutcome(command: Finish | Settle): string {
    const isEarly =
      command.op === 'finish' &&
      this.sessions.some((each) => each.id === command.afterSession && !this.isPast(each))
    if (command.op === 'settle' || isEarly || this.level < 8) return super.recordOutcome(command)
    const schedule = this.scheduleOf(command.name)
    const isRecorded = schedule && this.finishRun(schedule, command)
    if (schedule) this.reviewKey(schedule)
    const isOfRun = isRecorded !== undefined || command.failed || command.exitCode !== undefined
    return isOfRun ? `done ${Number(isRecorded === true)}` : super.recordOutcome(command)
  }

  finishRun(schedule: TwinSchedule, { run, notDone, failed }: Finish): boolean | undefined {
    const own = () => (schedule.begun?.offer.run === run ? schedule.begun : undefined)
    this.removeIfEnded(own()?.claim)
    const claim = own()?.claim
    const outcome = failed ? 'failed' : 'succeeded'
    const keepsLine = notDone && this.level >= 9 && own()?.offer.repeatable
    const givenBack = { outcome: 'interrupted', reason: 'givenBack', run: 0 }
    if (claim !== undefined && notDone) {
      const { due, token } = schedule.begun!
      if (keepsLine)
        this.addLine(schedule, {
          ...givenBack,
          dueMs: due?.dueMs ?? 0,
          isManual: due?.isManual,
          token,
          endMs: this.now.wallMs,
        })
      this.leave(claim, 'cancelled')
    } else if (claim !== undefined) {
      this.endRun(schedule, outcome, '')
      this.reviewKey(schedule)
      this.leave(claim, 'released')
      this.coolDown(schedule)
    }
    if (claim !== undefined) return true
    const line = this.kept(schedule).findLast((each) => each.run === run)
    if (line?.outcome !== 'interrupted') return line && !notDone && line.outcome === outcome
    if (notDone && (!own() || line.reason === 'forced')) return false
    this.saw('run corrected')
    if (line === schedule.lines.findLast((each) => each.outcome !== 'skipped' && each.reason !== 'givenBack'))
      this.dropReport(schedule, 'interrupted')
    if (own() && schedule.pending?.isRepeat) schedule.pending = undefined
    Object.assign(line, { outcome, reason: '' })
    if (!notDone) return true
    if (keepsLine) Object.assign(line, givenBack)
    else schedule.lines = schedule.lines.filter((each) => each !== line)
    this.undo(schedule)
    return true
  }

  override rob(command: Acquire): void {
    for (const name of command.names) {
      super.rob({ ...command, names: [name] })
      const schedule = this.scheduleOf(name)
      if (schedule === undefined) continue
      schedule.period = undefined
      if (!schedule.begun?.claim) schedule.begun = undefined
    }
  }
}
