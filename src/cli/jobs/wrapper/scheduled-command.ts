import { quote } from '../../../client/errors.js'
import { LockkeeperError, LockLostError, LockTimeoutError } from '../../../client/index.js'
import { repeat } from '../../../client/primitives/repeat.js'
import { type HostOffer, offerRun } from '../../../client/primitives/schedules/offered-run.js'
import type { RunClaim } from '../../../client/primitives/schedules/run-claim.js'
import { failureOf, type RunEnd } from '../../../client/primitives/schedules/run-end.js'
import { untilSettled } from '../../../client/primitives/schedules/scheduled-job.js'
import { Cadence } from '../../../client/time/cadence.js'
import { systemClock } from '../../../platform/clock.js'
import { messageOf } from '../../../platform/error-message.js'
import { CliError } from '../../exit-codes.js'
import { printInBackground } from '../../printing/background.js'
import { printError } from '../../printing/print.js'
import { InterruptedError } from '../../process/signals.js'
import { acquire } from '../../sessions/acquire.js'
import type { CliSession } from '../../sessions/session.js'
import { runWhileHeld } from './held-command.js'
import { JobLimit } from './job-limit.js'
import { NoSupervisorError } from './supervisors.js'

/** What the cluster records of a run, and what this process does then. */
interface CommandEnd {
  readonly end: RunEnd
  readonly exitCode?: number
  /** Why the command was not started. */
  readonly error?: unknown
}

/** A command as the work of a schedule. */
export class ScheduledCommand {
  readonly #session: CliSession
  readonly #offer: HostOffer
  readonly #command: readonly string[]
  readonly #maxHoldMs: number | undefined

  constructor(
    session: CliSession,
    offer: HostOffer,
    command: readonly string[],
    maxHoldMs: number | undefined,
  ) {
    this.#session = session
    this.#offer = offer
    this.#command = command
    this.#maxHoldMs = maxHoldMs
  }

  /** Runs it if it is the turn of this host. Resolves with its exit code, and rejects as `lock --wait 0` does. */
  async tryOnce(): Promise<number> {
    const { keeper } = this.#session
    const names = [this.#offer.name]
    const run = offerRun(keeper, this.#offer)
    const held = await acquire(this.#session, names, async ({ signal }) => {
      const held = await run.begin(signal)
      if (held === null) throw new LockTimeoutError(names, 0)
      return held
    })
    const { end, exitCode, error } = await this.#run(held)
    // Closing at the same time limits the wait during an outage.
    const [outcome] = await Promise.all([run.finish(held, end), keeper.close()])
    if (exitCode === undefined) throw error
    if (outcome !== 'released' && end !== 'interrupted')
      printError(`no node confirmed the end of the run of ${quote(names)}: it may be shown as interrupted`)
    return exitCode
  }

  /** Offers to run it until a signal. Resolves with 0, or with the exit code of the run that the signal has reached. */
  async serve(): Promise<number> {
    const { keeper, signals, ttlMs } = this.#session
    const stopping = new AbortController()
    let cadence = new Cadence(ttlMs)
    let lastCode = 0
    const report = (error: unknown): void => {
      const isOutage = Object(error).code === 'NOT_CONNECTED'
      if (!isOutage || cadence.isDue(systemClock.nowMs())) printInBackground(messageOf(error))
    }
    const step = async (): Promise<void> => {
      signals.to(() => stopping.abort())
      const run = offerRun(keeper, { ...this.#offer, report })
      const held = (await run.begin(stopping.signal))!
      cadence = new Cadence(ttlMs)
      const { end, exitCode, error } = await this.#run(held)
      signals.to(() => stopping.abort())
      if (signals.hasReceived) {
        lastCode = exitCode ?? 0
        stopping.abort()
      }
      void run.finish(held, end)
      if (error instanceof NoSupervisorError) throw error
      if (error !== undefined) report(error)
      else if (exitCode !== 0) report(`the run of ${quote(held.names)} has ended with exit code ${exitCode}`)
      await untilSettled(run.recorded, stopping.signal)
    }
    await repeat({ clock: systemClock, random: Math.random }, stopping.signal, step, (error) => {
      if (!(error instanceof LockkeeperError) || error.code === 'INVALID') throw error
      report(error)
    })
    return lastCode
  }

  /** Never rejects. */
  async #run(held: RunClaim): Promise<CommandEnd> {
    using limit = new JobLimit(this.#maxHoldMs)
    try {
      const { code: exitCode, how } = await runWhileHeld(held, this.#command, this.#session, { limit })
      if (how === 'overdue') return { exitCode, end: { ...failureOf(limit.reason), exitCode } }
      const isCutShort = how === 'lost' || (exitCode !== 0 && this.#session.signals.hasReceived)
      return { exitCode, end: isCutShort ? 'interrupted' : { failed: exitCode !== 0, result: '', exitCode } }
    } catch (error) {
      const isLeftToOthers = [InterruptedError, LockLostError, NoSupervisorError].some(
        (kind) => error instanceof kind,
      )
      if (isLeftToOthers) return { error, end: 'notDone' }
      return {
        error,
        end: { ...failureOf(error), ...(error instanceof CliError && { exitCode: error.exitCode }) },
      }
    }
  }
}
