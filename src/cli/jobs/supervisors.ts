import { CliError, EXIT } from '../exit-codes.js'
import { aborted } from '../running/signals.js'
import { newMark } from './job-processes.js'
import { graceMs } from './margin.js'
import { processStat } from './process-table.js'
import { JobSupervisor } from './supervisor.js'

/** The options that say how a job is stopped. */
export interface JobFlags {
  readonly ttl: number
  readonly leaveRunning?: boolean
  readonly killAfter?: number
  readonly signalAll?: boolean
}

/** Keeps a supervisor ready for the next job. It is started before the wait for the lock, during which an upgrade may remove its files. */
export class Supervisors implements Disposable {
  readonly #flags: JobFlags
  #spare: JobSupervisor | undefined

  constructor(flags: JobFlags) {
    this.#flags = flags
  }

  prepare(): void {
    const { ttl, leaveRunning = false, killAfter, signalAll = false } = this.#flags
    this.#spare ??= new JobSupervisor({
      mark: newMark(),
      startedAt: processStat('self')?.startedAt ?? 0,
      graceMs: graceMs(ttl),
      leavesRunning: leaveRunning,
      killAfterMs: killAfter,
      signalsAll: signalAll,
    })
  }

  /** Resolves with a supervisor that runs. Rejects with a `CliError` if none can be started, or with the reason of `signal`. */
  async take(signal: AbortSignal): Promise<JobSupervisor> {
    if (this.#spare?.failure !== undefined) this.#spare = undefined
    this.prepare()
    const supervisor = this.#spare!
    await Promise.race([supervisor.settled, aborted(signal)])
    signal.throwIfAborted()
    this.#spare = undefined
    if (supervisor.failure === undefined) return supervisor
    throw new CliError(
      EXIT.notExecutable,
      `the command was not started, because its supervisor cannot run (${supervisor.failure}). If Lockkeeper or Node.js was upgraded or removed, start lockkeeper again`,
    )
  }

  [Symbol.dispose](): void {
    this.#spare?.dismiss()
  }
}
