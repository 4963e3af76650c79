import { hostMs, systemClock } from '../../platform/clock.js'
import { JobProcesses, ProcessSnapshot } from './job-processes.js'
import { advance } from './lifecycle.js'
import { afterPendingInput } from './pending-input.js'
import type { JobEvent, JobState } from './state.js'

const POLL_MS = 20
/** The poll intervals for phases that can last for hours. */
const SLOW_POLL_MS: Partial<Record<JobState['phase'], number>> = { running: 250, draining: 100 }

interface DrivenJob {
  state: JobState
  readonly processes: JobProcesses
  readonly onChange: (state: JobState) => void
}

/**
 * Drives the lifecycle of jobs with the real clock and real processes.
 *
 * All jobs share one tick, which reads the process table only once, because they lose their locks together
 * and must all be killed in time.
 */
export class JobDriver {
  readonly #jobs = new Map<string, DrivenJob>()
  #timer: NodeJS.Timeout | undefined

  get states(): JobState[] {
    return [...this.#jobs.values()].map(({ state }) => state)
  }

  /** `onChange` is called after the job's first step, and after each state change. */
  add(state: JobState, onChange: (state: JobState) => void): void {
    if (state.phase === 'ended') return
    this.#jobs.set(state.mark, { state, processes: new JobProcesses(state), onChange: unlessSame(onChange) })
    this.#tickAfter(0)
  }

  notify(mark: string, event: JobEvent): void {
    const job = this.#jobs.get(mark)
    if (job === undefined) return
    this.#step(job, event, new ProcessSnapshot())
    this.#tickAfter(0)
  }

  #tick(): void {
    const snapshot = new ProcessSnapshot()
    for (const job of this.#jobs.values()) this.#step(job, { type: 'tick' }, snapshot)
    if (this.#jobs.size > 0) this.#tickAfter(Math.min(...this.states.map(msUntilTick)))
  }

  #tickAfter(delayMs: number): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => afterPendingInput(() => this.#tick()), Math.max(0, delayMs))
  }

  #step(job: DrivenJob, event: JobEvent, snapshot: ProcessSnapshot): void {
    const list = () => job.processes.list(job.state.leader, snapshot)
    const { state, signals } = advance(job.state, event, hostMs(systemClock), list)
    job.processes.signal(signals)
    job.state = state
    if (state.phase === 'ended') this.#jobs.delete(state.mark)
    job.onChange(state)
  }
}

function msUntilTick({ phase, how, awaited, lostAtMs }: JobState): number {
  const heldMs = how === 'lost' ? Infinity : lostAtMs - hostMs(systemClock)
  const isAwaiting = phase === 'lingering' && awaited !== undefined
  return Math.min(heldMs, SLOW_POLL_MS[isAwaiting ? 'draining' : phase] ?? POLL_MS)
}

function unlessSame(onChange: (state: JobState) => void): (state: JobState) => void {
  let last: string | undefined
  return (state) => {
    const before = last
    last = JSON.stringify(state)
    if (last !== before) onChange(state)
  }
}
