import { LockLostError } from '../../../client/index.js'
import type { HostOffer } from '../../../client/primitives/schedules/offered-run.js'
import type { RunClaim } from '../../../client/primitives/schedules/run-claim.js'
import { failureOf, type RunEnd } from '../../../client/primitives/schedules/run-end.js'
import { CliError, EXIT } from '../../exit-codes.js'
import { InterruptedError } from '../../process/signals.js'
import { runWhileHeld } from '../wrapper/held-command.js'
import type { WrappedJob } from '../wrapper/job.js'
import { JobLimit } from '../wrapper/job-limit.js'
import { NoSupervisorError, type Supervisors } from '../wrapper/supervisors.js'
import type { HostShutdown } from './host-shutdown.js'

export interface ScheduledCommand {
  readonly offer: HostOffer
  readonly job: WrappedJob
  readonly maxHoldMs: number | undefined
}

/** The outcome of a run. The cluster records `end`; the other fields are for this process. */
interface CommandEnd {
  readonly end: RunEnd
  readonly exitCode?: number
  /** True if a stop signal was forwarded to the command. */
  readonly wasSignalled?: boolean
  /** Why the command was not started. */
  readonly error?: unknown
}

/** The names of the schedules under which this process is running. */
const ENCLOSING = process.env.LOCKKEEPER_SCHEDULES?.split('\n') ?? []

/**
 * @throws CliError if a run of the schedule `name` started this process, because that run would block the new
 * one
 */
export function assertOutsideRun(name: string): void {
  if (ENCLOSING.includes(name))
    throw new CliError(
      EXIT.usage,
      `this is already a run of the schedule "${name}", so the command was not started. Remove "lockkeeper schedule ... --" before the command`,
    )
}

/** Runs the command under the claim of a run that has begun. Never rejects. */
export async function runScheduled(
  { offer, job, maxHoldMs }: ScheduledCommand,
  held: RunClaim,
  { supervisors, shutdown }: { readonly supervisors: Supervisors; readonly shutdown: HostShutdown },
): Promise<CommandEnd> {
  // With several jobs, ignore progress reports: they don't identify their job, and could prolong one that
  // hangs.
  const isAbsolute = job.isolation !== undefined
  using limit = new JobLimit(maxHoldMs, { isAbsolute })
  using signals = shutdown.beginRun(offer.name)
  const variables = {
    ...job.variables,
    ...(isAbsolute && { LOCKKEEPER_PID: undefined }),
    LOCKKEEPER_DUE: offer.cron && held.dueMs !== undefined ? new Date(held.dueMs).toISOString() : undefined,
    LOCKKEEPER_SCHEDULES: [...ENCLOSING, offer.name].join('\n'),
  }
  try {
    const { code, how } = await runWhileHeld(held, { ...job, variables }, { signals, supervisors }, { limit })
    const ran = { exitCode: code, wasSignalled: signals.hasReceived }
    if (how === 'overdue') return { ...ran, end: { ...failureOf(limit.reason), exitCode: code } }
    const isCutShort = how === 'lost' || (code !== 0 && signals.hasReceived)
    return { ...ran, end: isCutShort ? 'interrupted' : { failed: code !== 0, result: '', exitCode: code } }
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
