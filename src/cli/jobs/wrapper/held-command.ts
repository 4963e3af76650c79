import { quote } from '../../../client/errors.js'
import { LockkeeperError, LockLostError } from '../../../client/index.js'
import { messageOf } from '../../../platform/error-message.js'
import { untilAborted } from '../../../platform/pause.js'
import { CliError, EXIT } from '../../exit-codes.js'
import { SHELL_HINT } from '../../job-options.js'
import { printInBackground } from '../../printing/background.js'
import { formatDuration } from '../../printing/durations.js'
import { printError } from '../../printing/print.js'
import { preventTerminalStop } from '../../process/signals.js'
import type { CliSession } from '../../sessions/session.js'
import { BACKGROUND_MS, LINGER_MS } from '../lifecycle.js'
import { isLoss, type JobState } from '../state.js'
import type { Demoter } from './demoter.js'
import { environmentOfJob } from './environment.js'
import type { WrappedJob } from './job.js'
import { JobLimit } from './job-limit.js'
import { claimsOf, type JobLocks } from './job-locks.js'
import { type JobControls, type JobEnding, type JobWrapper, runJob } from './run-job.js'

const CRASH_SIGNALS = ['SIGABRT', 'SIGBUS', 'SIGFPE', 'SIGILL', 'SIGSEGV']
/** Matches shell syntax in a program name: an operator, an assignment, a keyword or a common builtin. */
const SHELL_SYNTAX =
  /[\s;|&<>]|^\w+=|^([.:!{]|cd|pushd|source|export|unset|set|exec|eval|command|umask|ulimit|trap|read|wait|exit|time|if|for|while|until|case)$/

export type LossKind = 'lost' | 'overdue'

interface HoldTerms {
  readonly maxHoldMs?: number | undefined
  readonly lockDelayMs?: number
  /**
   * Runs `--on-lost` once after a loss, while the job is being stopped. The names are released only after the
   * hook ends.
   */
  readonly demoter?: Demoter
}

/**
 * Runs the command, or waits for a signal if there is none, and then releases `held`. Resolves with the
 * command's exit code, or `EXIT.lost`.
 */
export async function runAndRelease(
  held: JobLocks,
  job: WrappedJob,
  session: CliSession,
  { maxHoldMs, lockDelayMs = 0, demoter }: HoldTerms = {},
): Promise<number> {
  using limit = new JobLimit(maxHoldMs)
  await demoter?.owe(environmentOfJob(held), { held, limit })
  let cleaning: Promise<unknown> | undefined
  const cleanUp = (kind: LossKind): void => {
    cleaning ??= demoter?.run(kind)
  }
  const running =
    job.command.length === 0
      ? holdUntilSignal(held, session, limit)
      : runWhileHeld(held, job, session, { limit }, cleanUp)
  const { code, how } = await running.finally(async () => {
    await cleaning
    await demoter?.cancel()
  })
  if (isLoss(how)) await releaseAfterLoss(held, session, lockDelayMs)
  else await release(held, session, lockDelayMs)
  return code
}

/**
 * Runs the command, and stops it if `held` is lost or `--max-hold` is reached. `onLoss` is then called at
 * once, possibly more than once.
 */
export async function runWhileHeld(
  held: JobLocks,
  job: WrappedJob,
  wrapper: JobWrapper,
  controls: JobControls,
  onLoss?: (kind: LossKind) => void,
): Promise<JobEnding> {
  using _running = preventTerminalStop(printNotStopped)
  const print = job.isolation?.output.print ?? printInBackground
  printReleaseRequests(held, print)
  let hasNamedWorkers = false
  let hasNamedMissed = false
  const onState = ({ phase, how, awaited, missed = [] }: JobState): void => {
    if (isLoss(how)) onLoss?.(how)
    if (missed.length > 0 && !hasNamedMissed) {
      hasNamedMissed = true
      print(
        `keeping the lock while the command stops. The signal has not reached ${missed.join(', ')}. Another signal goes there too`,
      )
    }
    if (awaited === undefined || hasNamedWorkers) return
    hasNamedWorkers = true
    const remedy =
      phase === 'lingering'
        ? `That is ended after ${formatDuration(BACKGROUND_MS)}`
        : 'Another signal kills what is left'
    print(`the command has ended; keeping the lock while waiting for ${awaited.join(', ')}. ${remedy}`)
  }
  try {
    const ending = await runJob(held, job, wrapper, controls, onState)
    if (isLoss(ending.how)) onLoss?.(ending.how)
    report(ending, held, controls.limit, job.isolation?.output.print ?? printError)
    explainNotFound(ending.code, job.command)
    return ending
  } catch (error) {
    if (error instanceof LockLostError) onLoss?.('lost')
    if (error instanceof CliError) explainNotFound(error.exitCode, job.command)
    throw error
  }
}

function printNotStopped(): void {
  printInBackground(
    'Ctrl-Z is ignored, because the lock could not be renewed. Press Ctrl-C to end the command',
  )
}

function report(
  { how, code, signal, cutOff, survivors, spared = [], isIncomplete }: JobEnding,
  held: JobLocks,
  limit: JobLimit,
  print: (message: string) => void,
): void {
  // Report a crash here, because the user's shell sees only our exit code.
  const hasCrashed = how === 'killed' || CRASH_SIGNALS.includes(signal ?? '')
  if (hasCrashed && process.stderr.isTTY) print(`the command was ended by ${signal}`)
  const ended = cutOff.filter((each) => !survivors.includes(each)).join(', ')
  const stopped = survivors.length === 0 ? '; the command was stopped' : ''
  const messages = {
    lost: lossText(held, 'lost', limit) + stopped,
    overdue: lossText(held, 'overdue', limit) + stopped,
    exited: `ended what still ran ${formatDuration(isIncomplete ? BACKGROUND_MS : LINGER_MS)} after the command: ${ended}. Wait for it in the command, or add --leave-running`,
    stepKilled: `the exit code ${code} stands for a signal, so the rest of the job was ended: ${ended}`,
    stopped: `killed what had not stopped yet: ${ended}`,
    killed: `the command was killed, so the rest of the job was ended: ${ended}`,
  }
  if (isLoss(how) || ended !== '') print(messages[how])
  else if (isIncomplete) print('the command has ended, but its work in the background was stopped')
  if (survivors.length > 0)
    print(`could not stop ${survivors.join(', ')}. That goes on without the lock, so stop it yourself`)
  if (spared.length > 0)
    print(`left running without the lock: ${spared.join(', ')}. If that is intended, add --leave-running`)
}

function explainNotFound(code: number, [program = '']: readonly string[]): void {
  if (code === EXIT.notFound && SHELL_SYNTAX.test(program))
    printError(`the command is not given to a shell; ${SHELL_HINT}`)
}

async function holdUntilSignal(
  held: JobLocks,
  { signals }: CliSession,
  limit: JobLimit,
): Promise<Pick<JobEnding, 'code' | 'how'>> {
  printReleaseRequests(held)
  const how = await Promise.race([
    untilAborted(held.signal).then(() => 'lost' as const),
    untilAborted(limit.signal).then(() => 'overdue' as const),
    new Promise<'stopped'>((resolve) => signals.to(() => resolve('stopped'))),
  ])
  if (how === 'stopped') return { how, code: 0 }
  printError(lossText(held, how, limit))
  return { how, code: EXIT.lost }
}

/** Prints release requests without stopping the command: the user decides whether to release. */
export function printReleaseRequests(held: JobLocks, print = printInBackground): void {
  held.onReleaseRequested((note) => {
    print(`asked to release ${quote(held.names)}${note === '' ? '' : `: ${note}`}`)
  })
}

export function lossText({ names, signal }: JobLocks, kind: LossKind, limit: JobLimit): string {
  // `signal.reason` may still be unset, because the supervisor can notice the deadline before the client
  // library does.
  const error: unknown = kind === 'overdue' ? limit.reason : (signal.reason ?? 'it was not renewed in time')
  return `the lock on ${quote(names)} was lost: ${error instanceof LockLostError ? error.reason : messageOf(error)}`
}

/**
 * Releases lost locks and closes the keeper. The cluster may still count them as held, so the release
 * requests the lock delay as a cooldown.
 */
export async function releaseAfterLoss(
  held: JobLocks,
  session: CliSession,
  lockDelayMs: number,
): Promise<void> {
  const leaving = claimsOf(held).map((claim) => claim.releaseLeaving(lockDelayMs))
  await session.keeper.close()
  if ((await Promise.all(leaving)).includes(false) && lockDelayMs > 0)
    printError(unconfirmedText(held.names, session.ttlMs + lockDelayMs))
}

/** @param lockedMs the TTL plus the lock delay */
export function unconfirmedText(names: readonly string[], lockedMs: number): string {
  return `no node confirmed the release of ${quote(names)}: it may stay locked for ${formatDuration(lockedMs)}`
}

/**
 * Releases the locks after the command has ended. An unconfirmed release only prints a warning. Closing the
 * keeper concurrently saves a round trip, and limits the wait during an outage.
 */
async function release(held: JobLocks, { keeper, ttlMs }: CliSession, lockDelayMs: number): Promise<void> {
  const releasing = held.release().catch((error: unknown) => {
    if (!(error instanceof LockkeeperError)) throw error
  })
  const [outcome] = await Promise.all([releasing, keeper.close()])
  if (outcome !== 'released') printError(unconfirmedText(held.names, ttlMs + lockDelayMs))
}
