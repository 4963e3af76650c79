import type { Clock } from '../../platform/clock.js'
import { quote } from '../errors.js'
import { Cadence } from '../time/cadence.js'
import { type TroubleReport, troubleReport } from './report.js'

interface ReportingKeeper {
  readonly clock: Clock
  readonly ttlMs: number
  report(report: TroubleReport): void
}

const SUBJECTS = {
  failingCampaign: 'the campaign for',
  failingMembership: 'the membership of',
  failingWatch: 'the watch of',
} as const

/** Reports, at growing intervals, that a campaign, a membership or a watch keeps failing. */
export class RepeatedFailure {
  readonly #context: ReportingKeeper
  readonly #topic: keyof typeof SUBJECTS
  readonly #name: string
  #cadence: Cadence | undefined

  constructor(context: ReportingKeeper, topic: keyof typeof SUBJECTS, name: string) {
    this.#context = context
    this.#topic = topic
    this.#name = name
  }

  readonly report = (error: Error): void => {
    this.#cadence ??= new Cadence(this.#context.ttlMs)
    if (!this.#cadence.isDue(this.#context.clock.nowMs())) return
    const message = `${SUBJECTS[this.#topic]} ${quote([this.#name])} keeps failing: ${error.message}`
    this.#context.report(troubleReport(this.#topic, [this.#name], message))
  }

  /** Call this after a success, so that the next failure is reported at once. */
  reset(): void {
    this.#cadence = undefined
  }
}
