/** Runs the command line with the arguments of this process, and exits. */
import type { Command } from 'commander'
import { complete } from './commands/completion.js'
import { addServe } from './commands/serve.js'
import { reportError } from './errors.js'
import { CliError, EXIT, exitCodeOfSignal } from './exit-codes.js'
import { programWith } from './root-command.js'
import { completeVersion } from './version.js'

function exitWithoutOutput(error: NodeJS.ErrnoException): never {
  // The reader has seen enough, as in `lockkeeper locks | head`. Not 0: the work may be unfinished.
  if (error.code === 'EPIPE') process.exit(exitCodeOfSignal('SIGPIPE'))
  process.exit(reportError(new CliError(EXIT.fatal, `the output can't be written: ${error.message}`)))
}

/** A node loads no other command, because each of its full collections would have to mark that code. */
async function programFor(args: readonly string[]): Promise<Command> {
  if (args[0] === 'serve') return programWith(addServe, args)
  const { createProgram } = await import('./program.js')
  return createProgram(args)
}

process.stdout.on('error', exitWithoutOutput)
// There is nowhere to report it, and a lock still has to be released.
process.stderr.on('error', () => {})

try {
  const args = process.argv.slice(2)
  const program = await programFor(args)
  if (args[0] === 'complete') await complete(program, args.slice(1))
  else await program.parseAsync(args, { from: 'user' })
} catch (error) {
  process.exitCode = reportError(error)
  await completeVersion(error)
}
// What a slow reader has not taken yet would be lost, and a write that has failed is reported only in the next turn.
if (process.stdout.writableLength > 0) await new Promise((resolve) => process.stdout.write('', resolve))
setImmediate(() => process.exit())
