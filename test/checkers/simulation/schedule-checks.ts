import type { ReadonlyMachine } from '../../../src/machine/readonly-machine.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'
import type { TwinSchedule } from '../../unit/machine/twin-schedule-records.js'
import { schedulesInWords, twinSchedulesInWords } from '../../unit/machine/twin-words.js'
import { operation } from '../../unit/service/plain.js'
import type { History } from './history.js'
import type { LogModel } from './log-model.js'
import type { Participant } from './participant.js'
import type { Story } from './stories.js'
import { CLIENTS_DONE_WITHIN_MS, EXPIRED_WITHIN_MS, LEADER_WITHIN_MS } from './time-limits.js'
import type { WallClocks } from './wall-clocks.js'

/** All expressions of the simulation name every second, or every other one. */
const STEP_MS = { '* * * * * * UTC': 1_000, '*/2 * * * * * UTC': 2_000 }
const TOLERANCE_MS = 3_000

/** Checks P14. What has begun is what hosts were told, and the reasons are those in the log. */
export class ScheduleChecks {
  readonly #log: LogModel
  readonly #history: History
  readonly #clocks: WallClocks
  /** The runs that have begun and were not declared as not done, by name and time. */
  readonly #begun = new Map<string, { readonly isOfOldHost: boolean }>()
  /** The latest that the true time can have been when each record was made. */
  readonly #sinceMs = new WeakMap<TwinSchedule, number>()

  constructor(log: LogModel, history: History, clocks: WallClocks) {
    this.#clocks = clocks
    this.#log = log
    this.#history = history
  }

  /** A host begins the work of a strict schedule. Returns what to call if it has done nothing after all. */
  begin(name: string, dueMs: number, isOfOldHost = false): () => void {
    const key = `${name}@${new Date(dueMs).toISOString()}`
    // An old host protects a time only until the record of its key expires, which takes seconds here.
    const isForgotten = this.#begun.get(key)?.isOfOldHost && this.#log.expiriesOf(key) > 0
    if (this.#begun.has(key) && !isForgotten)
      this.#history.broken('P14 schedules: a time has begun twice', { key })
    this.#begun.set(key, { isOfOldHost })
    return () => void this.#begun.delete(key)
  }

  onApplied(): void {
    for (const schedule of this.#log.schedules)
      if (!this.#sinceMs.has(schedule))
        this.#sinceMs.set(schedule, this.#log.now.wallMs + this.#log.now.doubtMs)
  }

  /** To be called with a machine that has applied the whole log. */
  compare(machine: ReadonlyMachine): void {
    const [found, expected] = [schedulesInWords(wholeMachine(machine)), twinSchedulesInWords(this.#log)]
    if (found.join() !== expected.join())
      this.#history.broken('the machine and its model differ', { found, expected })
  }

  /** After the faults, times must become due, each with a run or a reason. Then an operator forgets them, so that the log comes to rest. */
  async retire(
    demand: (what: string, withinMs: number, isDone: () => boolean) => Promise<void>,
    start: (story: Story) => Participant,
  ): Promise<void> {
    const left = (): string[] =>
      this.#log.schedules
        .filter(({ times }) => times.some(({ everyMs }) => everyMs === 0))
        .map(({ name }) => name)
    if (left().length === 0) return
    // After a jump into the future, nothing is due until then.
    const isUpToDate = ({ lastDueMs }: TwinSchedule): boolean =>
      lastDueMs > this.#clocks.trueMs - TOLERANCE_MS
    await demand('P14 schedules: times become due', LEADER_WITHIN_MS, () => this.#steady.every(isUpToDate))
    this.#checkEveryTime()
    const operator = start(async (participant) => {
      for (const name of left()) await participant.do(operation('forgetSchedule', { name }))
    })
    await demand('P14 schedules: they can be forgotten', EXPIRED_WITHIN_MS, () => left().length === 0)
    operator.finish()
    await demand('P10 availability: every call ends', CLIENTS_DONE_WITHIN_MS, () => operator.idle)
  }

  /** Each time after the record was made is in a line, pending or running. Earlier times come only from a clock that was set back. */
  #checkEveryTime(): void {
    for (const schedule of this.#steady) {
      const { name, lines, pending, begun, lastDueMs } = schedule
      const stepMs = STEP_MS[schedule.times[0]!.key]
      const open = [pending, begun?.claim && begun.due].flatMap((due) =>
        due ? [{ dueMs: due.dueMs, firstDueMs: 0 }] : [],
      )
      const spans = [...lines, ...open].map(({ firstDueMs, dueMs }) => [firstDueMs || dueMs, dueMs] as const)
      spans.sort((a, b) => a[0] - b[0])
      let nextMs = (Math.floor(this.#sinceMs.get(schedule)! / stepMs) + 1) * stepMs
      for (const [fromMs, toMs] of spans) if (fromMs <= nextMs) nextMs = Math.max(nextMs, toMs + stepMs)
      if (nextMs <= lastDueMs)
        this.#history.broken('P14 schedules: a time has neither a run nor a reason', { name, nextMs, spans })
      this.#log.saw('every time of a schedule was checked')
    }
  }

  get #steady(): TwinSchedule[] {
    return this.#log.schedules.filter(({ name }) => name.startsWith('schedule/steady'))
  }
}
