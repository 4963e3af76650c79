import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { newMark, SUPERVISOR } from '../job-processes.js'
import { readJsonLines, type SupervisorOrder, type SupervisorReport, WITH_OUTPUT } from '../protocol.js'

const PROGRAM = fileURLToPath(import.meta.resolve('#supervisor'))
const START_MS_MAX = 30_000
const EXIT_MS_MAX = 1_000

interface SupervisorListener {
  /** True while `--on-lost` still has to run. The supervisor is then kept alive even on an orderly exit. */
  readonly isOwed?: boolean
  onReport(report: SupervisorReport): void
  /** Called when the supervisor has ended, with the orders that it had not acknowledged. */
  onEnded(unhandled: readonly SupervisorOrder[]): void
}

/**
 * The supervisor: a process in its own session that knows the lock's deadline, so it can act if the wrapper
 * is killed or frozen.
 */
export class SupervisorProcess {
  /**
   * The name of an environment variable that the supervisor shares with its jobs, so that an outer wrapper
   * recognizes them as nested.
   */
  readonly mark = newMark()
  /** Resolves when the process has sent its first report, or has failed. */
  readonly settled: Promise<void>
  readonly listeners = new Set<SupervisorListener>()
  hasStarted = false
  /** Why the process has ended or failed to start. */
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

  /** Resolves when the supervisor has acknowledged the order, or has ended. */
  send(order: SupervisorOrder): Promise<void> {
    if (this.failure !== undefined) return Promise.resolve()
    this.#child?.stdin?.write(`${JSON.stringify(order)}\n`)
    // Resume the supervisor, in case both processes were stopped and only the wrapper was continued.
    this.#child?.kill('SIGCONT')
    return new Promise((resolve) => this.#pending.push({ order, resolve }))
  }

  /**
   * Kills and reaps the process, unless `--on-lost` still has to run. If we just exited, it would stay a
   * zombie wherever PID 1 reaps nothing.
   */
  async dismiss(): Promise<void> {
    if ([...this.listeners].some(({ isOwed }) => isOwed)) return
    this.listeners.clear()
    if (!this.#child?.kill('SIGKILL')) return
    await once(this.#child, 'exit', { signal: AbortSignal.timeout(EXIT_MS_MAX) }).catch(() => {})
  }

  /** Spawns the process, and rejects with the reason when it ends or fails to start. */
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

/**
 * Passes on only `--jitless`, which Node.js needs where memory cannot be both writable and executable. Flags
 * such as `--require` must not reach the supervisor.
 */
function engineFlags(): string[] {
  const flags = [...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(/\s+/)]
  return flags.includes('--jitless') ? ['--jitless'] : []
}
