import type { Logger } from 'pino'
import type { ScheduleAdvance } from '../../machine/commands/command.js'
import { type Deadline, Deadlines } from '../../machine/deadlines.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { Moment } from '../../machine/records/generated.js'
import { nextStep } from '../../machine/schedules/next-step.js'
import type { ScheduleEntry } from '../../machine/schedules/schedules.js'
import { scheduleOfKey } from '../../machine/schedules/time-keys.js'
import type { Clock } from '../../platform/clock.js'
import type { AppliedEntry } from '../../replica/applier.js'
import { ScheduleTimes } from './due-times.js'

/** Limits the work in one turn of the event loop, so that evaluating cron expressions does not block Raft. */
const SLICE = { ms: 4, schedules: 500 } as const

/**
 * Tells the leader when each schedule next needs attention. An agenda lasts for one term of leadership,
 * during which the machine is never replaced.
 */
export class Agenda {
  readonly #machine: ReadonlyMachine
  readonly #clock: Clock
  readonly #logger: Logger
  /** The time at which each schedule needs attention, in wall-clock time rather than cluster time. */
  readonly #times = new Deadlines()
  readonly #byName = new Map<string, Deadline>()
  readonly #nameOf = new Map<Deadline, string>()
  readonly #changed = new Set<string>()

  constructor(machine: ReadonlyMachine, clock: Clock, logger: Logger) {
    this.#machine = machine
    this.#clock = clock
    this.#logger = logger
  }

  /** The wall-clock time at which the next schedule needs attention. */
  get nextMs(): number {
    return this.#times.first()?.at ?? Number.POSITIVE_INFINITY
  }

  /** Marks the schedules that an entry has affected. Returns true if any need a review. */
  onApplied({ scheduleNames, changes, otherNames }: AppliedEntry): boolean {
    for (const name of scheduleNames) this.#changed.add(name)
    if (this.#machine.schedules.size > 0) {
      for (const { name } of changes) this.#onNameChanged(name)
      for (const name of otherNames) this.#onNameChanged(name)
    }
    return this.#changed.size > 0
  }

  reviewAll(): void {
    for (const { name } of this.#machine.schedules.values()) this.#changed.add(name)
  }

  /** Recomputes the times of changed schedules for one time slice. Returns true if none is left. */
  review(now: Moment): boolean {
    const mayGoOn = this.#slice(SLICE.schedules)
    for (const name of this.#changed) {
      if (!mayGoOn()) return false
      this.#changed.delete(name)
      this.#remove(name)
      const schedule = this.#machine.schedules.get(name)
      if (schedule !== undefined) this.#add(schedule, now.wallMs + this.#idleMs(schedule, now))
    }
    return true
  }

  /**
   * Removes and returns the due schedules. They rejoin the agenda when the command that advances them is
   * applied.
   */
  takeDue(now: Moment, max: number): ScheduleAdvance[] {
    const mayGoOn = this.#slice(max)
    const advances: ScheduleAdvance[] = []
    while (this.nextMs <= now.wallMs && mayGoOn()) {
      const name = this.#nameOf.get(this.#times.first()!)!
      this.#remove(name)
      const schedule = this.#machine.schedules.get(name)
      if (schedule === undefined) continue
      const times = new ScheduleTimes(this.#machine.scheduleReading, schedule, now)
      advances.push({ name, ...times.due, isAbandoned: times.forgottenAt <= now.at })
    }
    return advances
  }

  #onNameChanged(name: string): void {
    const { schedules, rules } = this.#machine
    const schedule = schedules.get(name) ?? (rules.oldHosts && scheduleOfKey(schedules, name))
    if (schedule?.pending !== undefined) this.#changed.add(schedule.name)
  }

  #idleMs(schedule: ScheduleEntry, now: Moment): number {
    const state = this.#machine.scheduleReading
    const step = nextStep(state, schedule, now)
    if (step.kind !== 'wait') return 0
    const times = new ScheduleTimes(state, schedule, now)
    for (const problem of times.problems)
      this.#logger.error(
        { reason: 'unreadable schedule', name: schedule.name, problem },
        'this leader cannot compute the times of a schedule: give all nodes the same version',
      )
    if (times.sharedTime !== undefined) return 0
    return Math.min(step.ms, times.nextMs - now.wallMs, times.forgottenAt - now.at)
  }

  #add({ id, name }: ScheduleEntry, wallMs: number): void {
    if (wallMs === Number.POSITIVE_INFINITY) return
    const deadline = this.#times.add('wait', id, wallMs)
    this.#byName.set(name, deadline)
    this.#nameOf.set(deadline, name)
  }

  #remove(name: string): void {
    const deadline = this.#byName.get(name)
    if (deadline === undefined) return
    this.#times.remove(deadline)
    this.#byName.delete(name)
    this.#nameOf.delete(deadline)
  }

  #slice(max: number): () => boolean {
    const untilMs = this.#clock.nowMs() + SLICE.ms
    let count = 0
    return () => ++count === 1 || (count <= max && this.#clock.nowMs() < untilMs)
  }
}
