import { reportError } from '../errors.js'
import { CliError, EXIT, exitCodeOfSignal } from '../exit-codes.js'

/** Calls `run` with the arguments of this process, reports its error, and exits. */
export async function runAndExit(run: (args: readonly string[]) => Promise<unknown>): Promise<void> {
  process.stdout.on('error', exitWithoutOutput)
  // Ignore errors on stderr: there is nowhere to report them, and a lock may still need releasing.
  process.stderr.on('error', () => {})

  try {
    await run(process.argv.slice(2))
  } catch (error) {
    process.exitCode = reportError(error)
  }
  // Flush stdout for a slow reader. Exit one event loop turn later, so that a failed write is still reported.
  if (process.stdout.writableLength > 0) await new Promise((resolve) => process.stdout.write('', resolve))
  setImmediate(() => process.exit())
}

function exitWithoutOutput(error: NodeJS.ErrnoException): never {
  // The reader has left, as in `lockkeeper locks | head`. Don't exit with 0, because the work may be
  // unfinished.
  if (error.code === 'EPIPE') process.exit(exitCodeOfSignal('SIGPIPE'))
  process.exit(reportError(new CliError(EXIT.fatal, `the output can't be written: ${error.message}`)))
}
