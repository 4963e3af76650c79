import { isUtf8 } from 'node:buffer'
import { createHash } from 'node:crypto'
import { type Command, Option } from 'commander'
import { type Held, LockLostError, NoResultError, NotDoneError, RefusedError } from '../../client/index.js'
import { toJson } from '../../client/primitives/once/stored-result.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { CliError, EXIT } from '../exit-codes.js'
import { isLoss } from '../jobs/state.js'
import { releaseAfterLoss, runWhileHeld } from '../jobs/wrapper/held-command.js'
import type { WrappedJob } from '../jobs/wrapper/job.js'
import { JobLimit } from '../jobs/wrapper/job-limit.js'
import { OutputCopy } from '../jobs/wrapper/output-copy.js'
import {
  addJobOptions,
  addressesOf,
  connectOption,
  type HoldFlags,
  maxHoldOption,
  quietOption,
  waitOption,
} from '../options.js'
import { duration, validLabel, validName, wholeNumber } from '../parsers.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { printError } from '../printing/print.js'
import { replacesFile } from '../printing/replaces-file.js'
import { InterruptedError } from '../process/signals.js'
import { acquire } from '../sessions/acquire.js'
import { type CliSession, withSession } from '../sessions/session.js'

const DAY_MS = 24 * 60 * 60 * 1000
/** The maximum size of the output as JSON. The rest of a stored result is reserved for the other fields. */
const OUTPUT_BYTES_MAX = 15 * 1024

const HELP = `
Examples:
  lockkeeper once invoice-2024-031 -- ./send-invoice 2024-031
  lockkeeper once charge-17 --not-done-code 3 -- ./charge 17
  lockkeeper once migrate-v42 --keep 30d --no-strict -- ./migrate

The first caller runs the command. Others wait until it has finished, and print
its stored output (stdout, up to 15 KiB) without running it. So do later
callers, until the time of --keep has passed. If the output is not stored, they
exit with 73 where stdout is a file that > has opened, and otherwise with 0.

If the command fails, its exit code is returned. It may have taken effect, so
later callers exit with 73 until "lockkeeper settle" says whether it has. The
same holds if its caller is lost. It runs again only if it has exited with the
code that you give as --not-done-code. After a request to stop, that code is
ignored, because the signal may have caused it.

With --no-strict, the next caller runs a failed command again. If the caller is
lost, the next one waits for one more --ttl, and takes over with a greater
LOCKKEEPER_TOKEN.

If the command succeeds during an outage, this waits up to a minute to record
that. Its environment is the same as with "lockkeeper lock".

${exitCodesOfRunning({
  0: 'the command succeeded, now or earlier',
  73: 'a different command or an unknown outcome for the key, or a limit',
  75: 'timed out',
})}`

const WAYS_ON =
  'Check whether it took effect, and then run "lockkeeper settle". To avoid this, give --not-done-code for a failure without an effect, or --no-strict for a command that may repeat'

const WITHOUT_OUTPUT = 'Let the command write that file itself, or use >> for a log'

interface OnceFlags extends HoldFlags {
  readonly wait?: number
  readonly keep: number
  readonly fingerprint?: string
  readonly strict?: boolean
  readonly notDoneCode?: number
}

export function addOnce(program: Command): void {
  const once = program
    .command('once')
    .summary('run a command unless it has succeeded before')
    .description(
      'Runs a command, unless it has succeeded with this key before; then prints its stored output.',
    )
    .usage('[options] <key> -- <command...>')
    .argument('<key>', 'identifies the work', validName)
    .argument('<command...>', 'command to run, with its arguments')
    .addOption(
      new Option('--keep <duration>', 'how long a success is remembered, up to 31d')
        .argParser(duration(1, LIMITS.nameAttributeMsMax))
        .default(DAY_MS, '24h'),
    )
    .option(
      '--fingerprint <text>',
      'refuse the key for work with another fingerprint (default: the command)',
      validLabel,
    )
    .option('--strict', 'do not run the command again after any failure (default)')
    .option('--no-strict', 'the command is safe to repeat: run it again after a failure or a lost caller')
    .addOption(
      new Option(
        '--not-done-code <code>',
        'this exit code says that the command did nothing; ignored after a request to stop',
      ).argParser(wholeNumber(1, TIMEOUT_CODE - 1)),
    )
    .addOption(waitOption())
    .addOption(quietOption())
    .addOption(maxHoldOption())
  addJobOptions(once)
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (key: string, command: string[], options: OnceFlags, self: Command) => {
      const { wait: waitMs } = options
      const request = {
        ...options,
        addresses: addressesOf(self),
        command,
        waitMs,
        target: `"${key}"`,
        awaitsBackground: true,
      }
      const output = new OutputCopy(OUTPUT_BYTES_MAX)
      // Flush the output last, so that a blocked stdout cannot delay recording the outcome.
      const running = withSession(request, (session) => runOnce(session, key, request, options, output))
      process.exitCode = await running.finally(() => output.flush())
    })
}

/** The stored result of a successful command. */
interface StoredOutput {
  /** The output as text. Empty if the output is too long to store, or is in `base64`. */
  readonly output: string
  /** The output in Base64, if it is not UTF-8 or JSON escaping would make it too long. */
  readonly base64?: string
  readonly isCut: boolean
}

const TIMEOUT_CODE = 124

class CommandFailed extends Error {
  constructor(
    readonly exitCode: number,
    readonly wasStopped: boolean,
    readonly wasLost: boolean,
  ) {
    super(`exit code ${exitCode}`)
  }
}

async function runOnce(
  session: CliSession,
  key: string,
  job: WrappedJob,
  flags: OnceFlags,
  output: OutputCopy,
): Promise<number> {
  const { keep, fingerprint = digestOf(job.command), label = job.command[0]! } = flags
  const { strict = true, notDoneCode } = flags
  let hasRun = false
  const work = async (held: Held): Promise<StoredOutput> => {
    hasRun = true
    using limit = new JobLimit(flags.maxHold)
    try {
      return await resultOf(held, job, session, { limit, output })
    } catch (error) {
      const isNotDone = didNothing(error, notDoneCode)
      // Pass the TTL as the lock delay, as `once` does by default.
      if (!strict && error instanceof CommandFailed && error.wasLost)
        await releaseAfterLoss(held, session, session.ttlMs)
      // Close the session rather than record the failure, because closing gives up sooner during an outage.
      // That frees the key, or marks a strict key's outcome as unknown.
      else if (!strict || !isNotDone) await Promise.all([held.release(), session.keeper.close()])
      throw isNotDone ? new NotDoneError('the command did nothing', { cause: error }) : error
    }
  }
  try {
    const result = await acquire(session, [key], (waiting) =>
      session.keeper.once(key, work, { ...waiting, ttl: `${keep}ms`, fingerprint, label, strict }),
    )
    if (!hasRun) process.stdout.write(outputOf(result))
    return result?.isCut
      ? exitCodeWithoutOutput(`"${key}" has succeeded; its output was too long to be stored`, hasRun)
      : 0
  } catch (error) {
    if (!hasRun && error instanceof NoResultError && error.outcome === 'done')
      return exitCodeWithoutOutput(`"${key}" has succeeded; its output could not be stored`, hasRun)
    return exitCodeAfter(error instanceof NotDoneError ? error.cause : error, key)
  }
}

/**
 * Prints `text`, and returns the exit code for a success whose output was not stored. The code is nonzero if
 * our stdout is a truncated file, and the command did not run to refill it.
 */
function exitCodeWithoutOutput(text: string, hasRun: boolean): number {
  const isMissed = !hasRun && replacesFile(process.stdout.fd)
  printError(isMissed ? `${text}, so the file on stdout does not have it. ${WITHOUT_OUTPUT}` : text)
  return isMissed ? EXIT.conflict : 0
}

/** True if the command never started, or exited with `notDoneCode` without being stopped. */
function didNothing(error: unknown, notDoneCode: number | undefined): boolean {
  if (error instanceof InterruptedError) return true
  if (error instanceof CommandFailed) return error.exitCode === notDoneCode && !error.wasStopped
  return (
    error instanceof CliError && (error.exitCode === EXIT.notFound || error.exitCode === EXIT.notExecutable)
  )
}

/** Returns the exit code for an error of `once`, or throws if the usual error reporting should handle it. */
function exitCodeAfter(error: unknown, key: string): number {
  if (error instanceof CommandFailed) return error.exitCode
  if (error instanceof RefusedError && error.code === 'CONFLICT') throw differentCommand(key)
  if (error instanceof NoResultError && error.outcome === 'unknown')
    throw new CliError(EXIT.conflict, new NoResultError(key, 'unknown', WAYS_ON).message)
  // If the command succeeded, exit with 0, because any other code would make a script repeat it.
  if (!(error instanceof NoResultError || error instanceof LockLostError) || error.outcome !== 'done')
    throw error
  printError(error.message)
  return 0
}

/** Rejects with `CommandFailed` if the command fails or is stopped. */
async function resultOf(
  held: Held,
  job: WrappedJob,
  session: CliSession,
  controls: { readonly limit: JobLimit; readonly output: OutputCopy },
): Promise<StoredOutput> {
  const { code, how, isIncomplete = false } = await runWhileHeld(held, job, session, controls)
  if (code !== 0)
    throw new CommandFailed(code, isLoss(how) || isIncomplete || session.signals.hasReceived, isLoss(how))
  return toStored(controls.output.kept)
}

function toStored(bytes: Buffer): StoredOutput {
  const output = bytes.toString()
  const fits = (text: string): boolean => Buffer.byteLength(toJson(text)) <= OUTPUT_BYTES_MAX
  if (isUtf8(bytes) && fits(output)) return { output, isCut: false }
  const base64 = bytes.toString('base64')
  return fits(base64) ? { output: '', base64, isCut: false } : { output: '', isCut: true }
}

/**
 * Returns the output to print. Any other JSON that a program has stored under the key is printed as it is.
 */
function outputOf(result: Partial<StoredOutput> | null | undefined): string | Buffer {
  if (typeof result?.output !== 'string') return result === undefined ? '' : `${JSON.stringify(result)}\n`
  return result.base64 === undefined ? result.output : Buffer.from(result.base64, 'base64')
}

function differentCommand(key: string): CliError {
  return new CliError(
    EXIT.conflict,
    `the key "${key}" is in use for a different command, or as a lock or a schedule. Use another key, or the same --fingerprint if the work is the same`,
  )
}

function digestOf(command: readonly string[]): string {
  return createHash('sha256').update(command.join('\0')).digest('hex').slice(0, 32)
}
