import { quote } from '../../../client/errors.js'
import { LockkeeperError } from '../../../client/index.js'
import { isOutage, repeat } from '../../../client/primitives/repeat.js'
import { offerRun } from '../../../client/primitives/schedules/offered-run.js'
import type { RunClaim } from '../../../client/primitives/schedules/run-claim.js'
import { untilSettled } from '../../../client/primitives/schedules/scheduled-job.js'
import { reportSkippedRuns } from '../../../client/primitives/schedules/skipped-runs.js'
import { processClock } from '../../../client/system.js'
import { Cadence } from '../../../client/time/cadence.js'
import { systemClock } from '../../../platform/clock.js'
import { messageOf } from '../../../platform/error-message.js'
import type { CliSession } from '../../sessions/session.js'
import { NoSupervisorError } from '../wrapper/supervisors.js'
import { HostShutdown } from './host-shutdown.js'
import { runScheduled, type ScheduledCommand } from './scheduled-command.js'

/**
 * Runs any number of schedules on this host. Each has its own loop; all share the session, supervisor and
 * shutdown.
 */
export class ScheduleService {
  readonly #session: CliSession
  readonly #print: (message: string) => void
  readonly #shutdown: HostShutdown
  /** Limits how often outages are reported, by error code, across all schedules. */
  readonly #outageReports = new Map<string, Cadence>()
  #exitCode = 0

  constructor(session: CliSession, finishMs: number, print: (message: string) => void) {
    this.#session = session
    this.#print = print
    this.#shutdown = new HostShutdown(session.signals, finishMs, print)
  }

  /**
   * Offers to run the commands until a signal arrives, and then waits for the runs in progress. Resolves with
   * 0, or with the exit code of a run that failed after being signalled. After a fatal error, it lets the
   * other runs finish and then rejects.
   */
  async serve(commands: readonly ScheduledCommand[]): Promise<number> {
    using shutdown = this.#shutdown
    this.#session.supervisors.prepare()
    const loops = commands.map((command) => this.#keepOffering(command).finally(() => shutdown.endOffers()))
    await Promise.allSettled(loops)
    await Promise.all(loops)
    return this.#exitCode
  }

  #keepOffering(command: ScheduledCommand): Promise<void> {
    const timing = { clock: systemClock, random: Math.random }
    const onFailure = (error: unknown): void => {
      // An invalid schedule is fatal, except in a crontab, whose other jobs must continue.
      const isAlone = command.job.isolation === undefined
      if (!(error instanceof LockkeeperError) || (error.code === 'INVALID' && isAlone)) throw error
      this.#report(command, error)
    }
    return repeat(timing, this.#shutdown.offersEnded, () => this.#runNext(command), onFailure)
  }

  async #runNext(command: ScheduledCommand): Promise<void> {
    const { keeper, supervisors } = this.#session
    const shutdown = this.#shutdown
    const report = (error: unknown): void => this.#report(command, error)
    const run = offerRun(keeper, { ...command.offer, report })
    const held = (await run.begin(shutdown.offersEnded))!
    this.#outageReports.clear()
    const skipReports = this.#reportSkippedRuns(command, held)
    const { end, exitCode, wasSignalled, error } = await runScheduled(command, held, {
      supervisors,
      shutdown,
    })
    skipReports[Symbol.dispose]()
    if (wasSignalled) this.#exitCode ||= exitCode ?? 0
    void run.finish(held, end)
    if (error instanceof NoSupervisorError) throw error
    if (error !== undefined) report(error)
    else if (exitCode !== 0)
      this.#print(`the run of ${quote(held.names)} has ended with exit code ${exitCode}`)
    // Wait until the outcome is recorded before offering to run again.
    await untilSettled(run.recorded, shutdown.offersEnded)
  }

  #reportSkippedRuns({ offer, maxHoldMs }: ScheduledCommand, { dueMs }: RunClaim): Disposable {
    const remedy = (): string =>
      `runs are skipped until it ends. ${maxHoldMs === undefined ? 'Give --max-hold if it hangs' : 'If it hangs, --max-hold ends it'}`
    // Use `processClock`, because a period can be a month, too long for the timers of `systemClock`.
    const timing = { clock: processClock, ttlMs: this.#session.ttlMs }
    return reportSkippedRuns(timing, { offer, dueMs, remedy }, ({ message }) => this.#print(message))
  }

  #report({ job }: ScheduledCommand, error: unknown): void {
    if (!isOutage(error)) (job.isolation?.output.print ?? this.#print)(messageOf(error))
    else if (this.#isOutageNews(error as LockkeeperError)) this.#print(messageOf(error))
  }

  #isOutageNews({ code }: LockkeeperError): boolean {
    const cadence = this.#outageReports.get(code) ?? new Cadence(this.#session.ttlMs)
    this.#outageReports.set(code, cadence)
    return cadence.isDue(systemClock.nowMs())
  }
}
