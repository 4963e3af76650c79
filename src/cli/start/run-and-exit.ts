import { reportError } from '../errors.js'
import { CliError, EXIT, exitCodeOfSignal } from '../exit-codes.js'

/** Calls `run` with the arguments of this process, reports its error, and exits. */
export async function runAndExit(run: (args: readonly string[]) => Promise<unknown>): Promise<void> {
  process.stdout.on('error', exitWithoutOutput)
  // There is nowhere to report it, and a lock still has to be released.
  process.stderr.on('error', () => {})

  try {
    await run(process.argv.slice(2))
  } catch (error) {
    process.exitCode = reportError(error)
  }
  // What a slow reader has not taken yet would be lost, and a write that has failed is reported only in the next turn.
  if (process.stdout.writableLength > 0) await new Promise((resolve) => process.stdout.write('', resolve))
  setImmediate(() => process.exit())
}

function exitWithoutOutput(error: NodeJS.ErrnoException): never {
  // The reader has seen enough, as in `lockkeeper locks | head`. Not 0: the work may be unfinished.
  if (error.code === 'EPIPE') process.exit(exitCodeOfSignal('SIGPIPE'))
  process.exit(reportError(new CliError(EXIT.fatal, `the output can't be written: ${error.message}`)))
}
