import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { newMark, SUPERVISOR } from '../job-processes.js'
import { readJsonLines, type SupervisorOrder, type SupervisorReport, WITH_OUTPUT } from '../protocol.js'

const PROGRAM = fileURLToPath(import.meta.resolve('#supervisor'))
const START_MS_MAX = 30_000
const EXIT_MS_MAX = 1_000

interface SupervisorListener {
  /** While a demotion is owed, the supervisor outlives even an orderly exit. */
  readonly isOwed?: boolean
  onReport(report: SupervisorReport): void
  /** It gets the orders that no report has reflected. */
  onEnded(unhandled: readonly SupervisorOrder[]): void
}

/** A process in a session of its own that knows the deadline of the lock. So it can act if the wrapper is killed or frozen. */
export class SupervisorProcess {
  /** Its jobs have this variable too, so that an outer wrapper leaves them to it. */
  readonly mark = newMark()
  /** Resolves when the process has sent its first report, or has failed. */
  readonly settled: Promise<void>
  readonly listeners = new Set<SupervisorListener>()
  hasStarted = false
  /** Says why the process does not run. */
  failure: string | undefined
  readonly #pending: { readonly order: SupervisorOrder; readonly resolve: () => void }[] = []
  #child: ChildProcess | undefined
  #handled = 0

  constructor(runsHooks: boolean) {
    const timer = setTimeout(() => this.#child?.kill('SIGKILL'), START_MS_MAX)
    this.settled = new Promise((resolve) => {
      const settle = (): void => resolve(clearTimeout(timer))
      this.listeners.add({ onReport: settle, onEnded: settle })
    })
    this.#run(runsHooks).catch(({ message }: Error) => this.#onEnded(message))
  }

  /** Resolves when a report has reflected the order, or the process has ended. */
  send(order: SupervisorOrder): Promise<void> {
    if (this.failure !== undefined) return Promise.resolve()
    this.#child?.stdin?.write(`${JSON.stringify(order)}\n`)
    // Somebody may have frozen both processes, and continued only this one.
    this.#child?.kill('SIGCONT')
    return new Promise((resolve) => this.#pending.push({ order, resolve }))
  }

  /** Kills the process and collects it. As an orphan, it would stay a zombie where PID 1 collects none. */
  async dismiss(): Promise<void> {
    if ([...this.listeners].some(({ isOwed }) => isOwed)) return
    this.listeners.clear()
    if (!this.#child?.kill('SIGKILL')) return
    await once(this.#child, 'exit', { signal: AbortSignal.timeout(EXIT_MS_MAX) }).catch(() => {})
  }

  /** Rejects with the reason for which the process has ended, or has not started. */
  #run(runsHooks: boolean): Promise<never> {
    return new Promise((_, reject) => {
      const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_'))
      const child = spawn(
        process.execPath,
        [...engineFlags(), PROGRAM, ...(runsHooks ? [WITH_OUTPUT] : [])],
        {
          detached: true,
          stdio: ['pipe', 'pipe', 'ignore', ...(runsHooks ? [1, 2] : [])],
          env: { ...Object.fromEntries(variables), [this.mark]: SUPERVISOR },
        },
      )
      child
        .on('error', reject)
        .on('close', (code, signal) =>
          reject(new Error(`it has ended with ${signal ?? `exit code ${code}`}`)),
        )
      if (child.pid === undefined) return
      this.#child = child
      child.stdin!.on('error', () => {})
      readJsonLines(child.stdout!, (report: SupervisorReport) => this.#onReport(report))
    })
  }

  #onReport(report: SupervisorReport): void {
    this.hasStarted = true
    for (const { resolve } of this.#pending.splice(0, report.handled - this.#handled)) resolve()
    this.#handled = report.handled
    for (const listener of this.listeners) listener.onReport(report)
  }

  #onEnded(failure: string): void {
    this.failure = failure
    for (const { resolve } of this.#pending) resolve()
    for (const listener of this.listeners) listener.onEnded(this.#pending.map(({ order }) => order))
  }
}

/** Where memory must not be both written and executed, Node.js starts only with this flag. Others, such as `--require`, must not reach the supervisor. */
function engineFlags(): string[] {
  const flags = [...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(/\s+/)]
  return flags.includes('--jitless') ? ['--jitless'] : []
}
