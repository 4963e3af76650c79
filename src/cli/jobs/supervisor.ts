import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { SUPERVISOR } from './job-processes.js'
import type { JobEvent, JobState } from './state.js'
import { supervise } from './supervise.js'

/**
 * The owner of a job: a process in a session of its own that knows the deadline of the lock. So the job ends in time also if the
 * wrapper is killed or frozen. The wrapper takes over only if that process is dead, so there are never two owners.
 */
export class JobSupervisor {
  readonly #child: ChildProcess
  readonly #onState: (state: JobState) => void
  /** The events that `#state` does not reflect yet. */
  readonly #pending: JobEvent[] = []
  #handled = 0
  #state: JobState
  #handleHere: ((event: JobEvent) => void) | undefined

  /** Create it before the job starts, so that the job is never without it. */
  constructor(state: JobState, onState: (state: JobState) => void) {
    this.#state = state
    this.#onState = onState
    const program = fileURLToPath(import.meta.resolve('#job-supervisor'))
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_'))
    this.#child = spawn(process.execPath, [program, JSON.stringify(state)], {
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
      env: { ...Object.fromEntries(variables), [state.mark]: SUPERVISOR },
    })
    this.#child.on('error', () => {}).on('close', () => this.#takeOver())
    this.#child.stdin?.on('error', () => {})
    // Unlike readline, this drops a last line that the death of the process has cut off.
    let rest = ''
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop()!
      for (const line of lines) this.#onReport(JSON.parse(line))
    })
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
    this.#onState(state)
  }

  #takeOver(): void {
    this.#handleHere = supervise(this.#state, this.#onState)
    for (const event of this.#pending) this.#handleHere(event)
  }
}
