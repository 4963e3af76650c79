import type { JobDriver } from '../job-driver.js'
import type { SupervisorOrder, SupervisorReport } from '../protocol.js'
import { initialJobState, type JobEvent, type JobPlan, type JobState } from '../state.js'
import type { SupervisorProcess } from './supervisor-process.js'

/**
 * The wrapper's handle for a job that the supervisor drives. The wrapper takes over only if the supervisor
 * dies, so a job never has two owners.
 */
export class RemoteJob {
  /** The environment variables that identify the job's processes. */
  readonly marks: NodeJS.ProcessEnv
  readonly #process: SupervisorProcess
  readonly #fallback: JobDriver
  #state: JobState
  #onState: (state: JobState) => void = () => {}
  #handle: ((event: JobEvent) => unknown) | undefined

  constructor(process: SupervisorProcess, fallback: JobDriver, plan: JobPlan) {
    this.marks = { [process.mark]: '1', [plan.mark]: '1' }
    this.#process = process
    this.#fallback = fallback
    this.#state = initialJobState(plan, Number.MAX_SAFE_INTEGER)
    this.#handle = (event) => process.send({ ...event, mark: plan.mark })
    process.listeners.add(this)
    void process.send({ type: 'job', state: this.#state })
  }

  /** Call this before the job starts. */
  follow(onState: (state: JobState) => void): void {
    this.#onState = onState
  }

  notify(event: JobEvent): void {
    this.#handle?.(event)
  }

  /** Call this when the job has ended, or has not started. */
  dismiss(): void {
    this.#onState = () => {}
    this.notify({ type: 'abandoned' })
    this.#handle = undefined
    this.#process.listeners.delete(this)
  }

  onReport({ job }: SupervisorReport): void {
    if (job?.mark !== this.#state.mark) return
    this.#state = job
    this.#onState(job)
  }

  onEnded(unhandled: readonly SupervisorOrder[]): void {
    const { mark } = this.#state
    this.#fallback.add(this.#state, (state) => this.#onState(state))
    this.#handle = (event) => this.#fallback.notify(mark, event)
    for (const order of unhandled) if ('mark' in order && order.mark === mark) this.notify(order)
  }
}
