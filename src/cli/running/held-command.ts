import { setTimeout } from 'node:timers/promises'
import { DEPRECATED_PERMITS_VARIABLE } from '../../client/deprecated/fields.js'
import { quote } from '../../client/errors.js'
import { LockkeeperError, LockLostError } from '../../client/index.js'
import { systemClock } from '../../platform/clock.js'
import { messageOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { SHELL_HINT } from '../job-options.js'
import { formatDuration } from '../printing/durations.js'
import { printError } from '../printing/print.js'
import type { JobLocks } from './job-locks.js'
import { startProcessGroup } from './process-group.js'
import type { CliSession } from './session.js'
import { type EndSignal, onTerminalStop } from './signals.js'
import { graceMs, type JobEnding, LINGER_MS, supervise } from './supervise.js'
import { startWatchdog } from './watchdog.js'

/** How long to wait for the output of processes that have left the command's group. */
const STRAY_OUTPUT_MS = 1_000
/** Many servers reload on SIGHUP, and go on. A command that exits within this time was stopped by it, whatever its exit code. */
const HANGUP_MS = 10_000
const NOT_STOPPED =
  'Ctrl-Z is ignored, because the lock could not be renewed. Press Ctrl-C to end the command'

/**
 * Runs a command while `held` is held, or without a command waits for a signal; then releases it. Resolves with the exit
 * code: that of the command, or `EXIT.lost`.
 */
export async function runAndRelease(
  held: JobLocks,
  command: readonly string[],
  session: CliSession,
): Promise<number> {
  const code =
    command.length === 0
      ? await holdUntilSignal(held, session)
      : (await runWhileHeld(held, command, session)).code
  if (code !== EXIT.lost) await release(held, session)
  return code
}

/** Stops the command if `held` is lost. `onOutput` gets what the command writes to stdout, which goes to ours as well. */
export async function runWhileHeld(
  held: JobLocks,
  command: readonly string[],
  { ttlMs, signals, leavesRunning }: CliSession,
  onOutput?: (chunk: Buffer) => void,
): Promise<JobEnding> {
  const grace = graceMs(ttlMs)
  const watchdog = startWatchdog(grace)
  const allowTerminalStop = onTerminalStop(() => printError(NOT_STOPPED))
  printReleaseRequests(held)
  try {
    held.assertHeld()
    const group = await startProcessGroup(command, environmentOf(held), onOutput)
    watchdog.watch(group.identity)
    let stoppingUntilMs = -Infinity
    const forward = (signal: EndSignal): void => {
      const untilMs = signal === 'SIGHUP' ? systemClock.nowMs() + HANGUP_MS : Infinity
      stoppingUntilMs = Math.max(stoppingUntilMs, untilMs)
      group.job.signal(signal)
    }
    signals.to(forward)
    // A signal has arrived while the command was being started.
    if (signals.interrupted.aborted) forward('SIGTERM')
    held.signal.addEventListener('abort', () => watchdog.trigger(), { once: true })
    const ending = await supervise(
      group,
      held,
      { grace, leavesRunning, isStopping: () => systemClock.nowMs() < stoppingUntilMs },
      systemClock,
    )
    watchdog.dismiss()
    // Until it has exited, the command may have the terminal.
    await Promise.race([Promise.all([group.exited, group.outputEnded]), setTimeout(STRAY_OUTPUT_MS)])
    report(ending, held)
    explainNotFound(ending.code, command)
    return ending
  } catch (error) {
    if (error instanceof CliError) explainNotFound(error.exitCode, command)
    throw error
  } finally {
    watchdog.dismiss()
    allowTerminalStop()
  }
}

function report({ how, code, leftBehind, survivors }: JobEnding, held: JobLocks): void {
  const ended = leftBehind.filter((each) => !survivors.includes(each))
  if (how === 'lost')
    printError(`${lossText(held)}${survivors.length === 0 ? '; the command was stopped' : ''}`)
  if (ended.length > 0)
    printError(
      how === 'interrupted'
        ? `the exit code ${code} stands for a signal, so the rest of the job was ended: ${ended.join(', ')}`
        : `ended what still ran ${formatDuration(LINGER_MS)} after the command: ${ended.join(', ')}. Wait for it in the command, or add --leave-running`,
    )
  if (survivors.length > 0)
    printError(`could not stop ${survivors.join(', ')}. That goes on without the lock, so stop it yourself`)
}

function explainNotFound(code: number, [program = '']: readonly string[]): void {
  if (code === EXIT.notFound && /[\s;|&<>]/.test(program))
    printError(`the command is not given to a shell; ${SHELL_HINT}`)
}

function environmentOf(held: JobLocks): NodeJS.ProcessEnv {
  return {
    LOCKKEEPER_NAME: held.name,
    LOCKKEEPER_NAMES: held.names.join('\n'),
    LOCKKEEPER_TOKEN: String(held.token),
    LOCKKEEPER_TOKENS: (held.tokens ?? held.names.map(() => held.token)).join('\n'),
    ...(held.permitNumbers && {
      LOCKKEEPER_PERMIT_NUMBERS: held.permitNumbers.join(' '),
      [DEPRECATED_PERMITS_VARIABLE]: held.permitNumbers.join(' '),
    }),
  }
}

async function holdUntilSignal(held: JobLocks, { signals }: CliSession): Promise<number> {
  printReleaseRequests(held)
  const signalled = new Promise<number>((resolve) => signals.to(() => resolve(0)))
  const lost = new Promise<number>((resolve) => {
    held.signal.addEventListener('abort', () => resolve(EXIT.lost), { once: true })
  })
  const code = held.signal.aborted ? EXIT.lost : await Promise.race([signalled, lost])
  if (code === EXIT.lost) printError(lossText(held))
  return code
}

/** The command is not stopped: the user decides whether to release the lock. */
function printReleaseRequests(held: JobLocks): void {
  held.onReleaseRequested((note) => {
    printError(`asked to release ${quote(held.names)}${note === '' ? '' : `: ${note}`}`)
  })
}

function lossText({ names, signal: { reason: error } }: JobLocks): string {
  return `the lock on ${quote(names)} was lost: ${error instanceof LockLostError ? error.reason : messageOf(error)}`
}

/**
 * The command has ended: a release that is not confirmed does not change the exit code. Closing the keeper at the same time saves a
 * round trip, and limits the wait during an outage.
 */
async function release(held: JobLocks, { keeper, ttlMs }: CliSession): Promise<void> {
  const releasing = held.release().catch((error: unknown) => {
    if (!(error instanceof LockkeeperError)) throw error
  })
  const [outcome] = await Promise.all([releasing, keeper.close()])
  if (outcome === 'released') return
  printError(
    `no node confirmed the release of ${quote(held.names)}: it may stay locked for ${formatDuration(ttlMs)}`,
  )
}
