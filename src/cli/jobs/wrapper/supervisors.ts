import { untilAborted } from '../../../platform/pause.js'
import { CliError, EXIT } from '../../exit-codes.js'
import { JobDriver } from '../job-driver.js'
import { newMark } from '../job-processes.js'
import { processStat } from '../process-table.js'
import type { JobFlags } from './job.js'
import { graceMs } from './margin.js'
import { RemoteJob } from './remote-job.js'
import { SupervisorProcess } from './supervisor-process.js'

export class NoSupervisorError extends CliError {
  constructor(failure: string) {
    super(
      EXIT.notExecutable,
      `the command was not started, because its supervisor cannot run (${failure}). If Lockkeeper or Node.js was upgraded or removed, start lockkeeper again`,
    )
  }
}

let startedEarly: SupervisorProcess | undefined

/**
 * Calls `run`, whose first job without hooks may use the already started supervisor `process`. An unused
 * supervisor is ended afterwards.
 */
export async function withEarlySupervisor(
  process: SupervisorProcess | undefined,
  run: () => Promise<unknown>,
): Promise<void> {
  startedEarly = process
  try {
    await run()
  } finally {
    await startedEarly?.dismiss()
  }
}

/**
 * Keeps one supervisor for all jobs and hooks of a wrapper. It is started before waiting for the lock,
 * because an upgrade during that wait may remove its program files.
 */
export class Supervisors implements AsyncDisposable {
  readonly #runsHooks: boolean
  /** Drives the jobs if their supervisor dies. */
  readonly #fallback = new JobDriver()
  #process: SupervisorProcess | undefined

  constructor({ onLost }: Pick<JobFlags, 'onLost'>) {
    this.#runsHooks = onLost !== undefined
    if (!this.#runsHooks) [this.#process, startedEarly] = [startedEarly, undefined]
  }

  /** Returns the supervisor, starting it if necessary. */
  prepare(): SupervisorProcess {
    if (this.#process === undefined || this.#process.failure !== undefined)
      this.#process = new SupervisorProcess(this.#runsHooks)
    return this.#process
  }

  /**
   * Registers a new job with the supervisor. Rejects with a `NoSupervisorError`, or with the reason of
   * `signal`.
   */
  async take(flags: JobFlags, signal: AbortSignal): Promise<RemoteJob> {
    const process = this.prepare()
    await Promise.race([process.settled, untilAborted(signal)])
    signal.throwIfAborted()
    if (process.failure !== undefined) throw new NoSupervisorError(process.failure)
    const { ttl, leaveRunning = false, awaitsBackground = false, killAfter, signalAll = false } = flags
    return new RemoteJob(process, this.#fallback, {
      mark: newMark(),
      startedAt: processStat('self')?.startedAt ?? 0,
      graceMs: graceMs(ttl),
      leavesRunning: leaveRunning,
      awaitsBackground,
      killAfterMs: killAfter,
      signalsAll: signalAll,
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.dismiss()
  }
}
