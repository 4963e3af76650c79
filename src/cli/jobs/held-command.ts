import { quote } from '../../client/errors.js'
import { LockkeeperError, LockLostError } from '../../client/index.js'
import { messageOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { SHELL_HINT } from '../job-options.js'
import { formatDuration } from '../printing/durations.js'
import { errorText, printError } from '../printing/print.js'
import type { CliSession } from '../running/session.js'
import { onTerminalStop } from '../running/signals.js'
import type { JobLocks } from './job-locks.js'
import { LINGER_MS } from './lifecycle.js'
import { type OutputCopy, writeInBackground } from './output.js'
import { type JobEnding, runJob } from './run-job.js'
import type { JobState } from './state.js'

const CRASH_SIGNALS = ['SIGABRT', 'SIGBUS', 'SIGFPE', 'SIGILL', 'SIGSEGV']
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

/** Stops the command if `held` is lost. */
export async function runWhileHeld(
  held: JobLocks,
  command: readonly string[],
  session: CliSession,
  output?: OutputCopy,
): Promise<JobEnding> {
  const allowTerminalStop = onTerminalStop(() => printWhileHeld(NOT_STOPPED))
  printReleaseRequests(held)
  let hasNamedWorkers = false
  let hasNamedMissed = false
  const onState = ({ awaited, missed = [] }: JobState): void => {
    if (missed.length > 0 && !hasNamedMissed) {
      hasNamedMissed = true
      printWhileHeld(
        `keeping the lock while the command stops. The signal has not reached ${missed.join(', ')}. Another signal goes there too`,
      )
    }
    if (awaited === undefined || hasNamedWorkers) return
    hasNamedWorkers = true
    printWhileHeld(
      `the command has ended; keeping the lock while waiting for ${awaited.join(', ')}. Another signal kills what is left`,
    )
  }
  try {
    const ending = await runJob(held, command, session, { output, onState })
    report(ending, held)
    explainNotFound(ending.code, command)
    return ending
  } catch (error) {
    if (error instanceof CliError) explainNotFound(error.exitCode, command)
    throw error
  } finally {
    allowTerminalStop()
  }
}

function printWhileHeld(message: string): void {
  writeInBackground(process.stderr.fd, Buffer.from(errorText(message))).catch(() => {})
}

function report({ how, code, signal, cutOff, survivors, spared = [] }: JobEnding, held: JobLocks): void {
  // The user's shell would report a crash, but it sees only our exit code.
  const hasCrashed = how === 'killed' || CRASH_SIGNALS.includes(signal ?? '')
  if (hasCrashed && process.stderr.isTTY) printError(`the command was ended by ${signal}`)
  const ended = cutOff.filter((each) => !survivors.includes(each)).join(', ')
  const messages = {
    lost: `${lossText(held)}${survivors.length === 0 ? '; the command was stopped' : ''}`,
    exited: `ended what still ran ${formatDuration(LINGER_MS)} after the command: ${ended}. Wait for it in the command, or add --leave-running`,
    stepKilled: `the exit code ${code} stands for a signal, so the rest of the job was ended: ${ended}`,
    stopped: `killed what had not stopped yet: ${ended}`,
    killed: `the command was killed, so the rest of the job was ended: ${ended}`,
  }
  if (how === 'lost' || ended !== '') printError(messages[how])
  if (survivors.length > 0)
    printError(`could not stop ${survivors.join(', ')}. That goes on without the lock, so stop it yourself`)
  if (spared.length > 0)
    printError(
      `left running without the lock: ${spared.join(', ')}. If that is intended, add --leave-running`,
    )
}

function explainNotFound(code: number, [program = '']: readonly string[]): void {
  if (code === EXIT.notFound && /[\s;|&<>]/.test(program))
    printError(`the command is not given to a shell; ${SHELL_HINT}`)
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
    printWhileHeld(`asked to release ${quote(held.names)}${note === '' ? '' : `: ${note}`}`)
  })
}

function lossText({ names, signal }: JobLocks): string {
  // The supervisor may notice the deadline before the client does.
  const error: unknown = signal.reason ?? 'it was not renewed in time'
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
