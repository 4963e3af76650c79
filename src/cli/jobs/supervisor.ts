import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { SUPERVISOR } from './job-processes.js'
import { initialJobState, type JobEvent, type JobPlan, type JobState } from './state.js'
import { supervise } from './supervise.js'

const PROGRAM = fileURLToPath(import.meta.resolve('#job-supervisor'))
const START_MS_MAX = 30_000

/**
 * The owner of a job: a process in a session of its own that knows the deadline of the lock. So the job ends in time also if the
 * wrapper is killed or frozen. The wrapper takes over only if that process is dead, so there are never two owners.
 */
export class JobSupervisor {
  readonly mark: string
  /** Resolves when the process has sent its first report, or has failed. */
  readonly settled: Promise<void>
  /** Says why the process does not run. */
  failure: string | undefined
  readonly #child: ChildProcess
  #onState: ((state: JobState) => void) | undefined
  /** The events that `#state` does not reflect yet. */
  readonly #pending: JobEvent[] = []
  #handled = 0
  #state: JobState
  #handleHere: ((event: JobEvent) => void) | undefined

  constructor(plan: JobPlan) {
    const state = initialJobState(plan, Number.MAX_SAFE_INTEGER)
    this.#state = state
    this.mark = plan.mark
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_'))
    this.#child = spawn(process.execPath, [PROGRAM, JSON.stringify(state)], {
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
      env: { ...Object.fromEntries(variables), [state.mark]: SUPERVISOR },
    })
    this.#child
      .on('error', ({ message }) => {
        this.failure ??= message
      })
      .on('close', (code, signal) => {
        this.failure ??= `it has ended with ${signal ?? `exit code ${code}`}`
        this.#takeOver()
      })
    this.settled = new Promise((resolve) => {
      const timer = setTimeout(() => this.dismiss(), START_MS_MAX)
      const settle = (): void => resolve(clearTimeout(timer))
      this.#child.on('error', settle).on('close', settle).stdout?.once('data', settle)
    })
    this.#child.stdin?.on('error', () => {})
    // Unlike readline, this drops a last line that the death of the process has cut off.
    let rest = ''
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop()!
      for (const line of lines) this.#onReport(JSON.parse(line))
    })
  }

  /** Call this before the job starts. */
  follow(onState: (state: JobState) => void): void {
    this.#onState = onState
  }

  /** Ends a supervisor that has no job. */
  dismiss(): void {
    this.#onState = undefined
    if (this.#child.pid !== undefined) this.#child.kill('SIGKILL')
  }

  notify(event: JobEvent): void {
    if (this.#handleHere !== undefined) this.#handleHere(event)
    else {
      this.#pending.push(event)
      this.#child.stdin?.write(`${JSON.stringify(event)}\n`)
      // Somebody may have frozen both processes, and continued only this one.
      if (this.#child.pid !== undefined) this.#child.kill('SIGCONT')
    }
  }

  #onReport({ state, handled }: { state: JobState; handled: number }): void {
    this.#pending.splice(0, handled - this.#handled)
    this.#handled = handled
    this.#state = state
    this.#onState?.(state)
  }

  #takeOver(): void {
    if (this.#onState === undefined) return
    this.#handleHere = supervise(this.#state, this.#onState)
    for (const event of this.#pending) this.#handleHere(event)
  }
}
