import { quote } from '../errors.js'
import type { ClientContext } from '../session/context.js'
import { Cadence } from './cadence.js'
import { troubleReport } from './report.js'

const SUBJECTS = { failingCampaign: 'the campaign for', failingWatch: 'the watch of' } as const

/** Reports, at growing intervals, that a call which outlasts outages keeps failing. */
export class RepeatedFailure {
  readonly #context: ClientContext
  readonly #topic: keyof typeof SUBJECTS
  readonly #name: string
  #cadence: Cadence | undefined

  constructor(context: ClientContext, topic: keyof typeof SUBJECTS, name: string) {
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

  /** The call has succeeded, so its next failure is reported at once. */
  reset(): void {
    this.#cadence = undefined
  }
}
