import { Command } from 'commander'
import { version } from '../platform/version.js'
import { guardJobOptions } from './job-options.js'
import { defaultConnectOption, tlsOption, tokenFileOption } from './options.js'
import { shareInput } from './shared-input.js'

const HELP = `
Examples:
  lockkeeper dev                               start a cluster for development
  lockkeeper lock backup -- ./backup.sh        run a command under a lock
  lockkeeper locks                             see who holds which lock

Options, examples and exit codes of a command: lockkeeper help <command>`

/**
 * Builds the program with the given commands. Its `parseAsync` sets `process.exitCode`, and rejects with the
 * command's error or an already printed `CommanderError`.
 *
 * @param args the arguments that will be parsed
 */
export function programWith(addCommands: (program: Command) => void, args: readonly string[]): Command {
  const program = new Command('lockkeeper')
    .description('Locks, leader elections and groups for distributed programs.')
    .version(version, '-V, --version', 'print the version')
    .helpOption('-h, --help', 'print help')
    .helpCommand(false)
    .usage('[options] <command>')
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addOption(defaultConnectOption())
    .addOption(tlsOption())
    .addOption(tokenFileOption())
    .addHelpText('after', HELP)
    .enablePositionalOptions()
    .showHelpAfterError('(add --help for help)')
    .exitOverride()
    .hook('preAction', (_, command) => assertSeparator(command, args))
  addCommands(program)
  shareInput(program)
  guardJobOptions(program)
  return program
}

/**
 * Checks that exactly the fixed arguments precede `--`. Otherwise the first word of the job could be taken
 * for a name.
 */
function assertSeparator(command: Command, args: readonly string[]): void {
  const { registeredArguments } = command
  const separator = args.indexOf('--')
  if (separator < 0 || !registeredArguments.some(({ variadic }) => variadic)) return
  const names = registeredArguments.filter(({ variadic }) => !variadic)
  const given = command.args.length - (args.length - separator - 1)
  if (given === names.length) return
  const wanted = names.map((argument) => `<${argument.name()}>`).join(' ')
  command.error(`error: write ${wanted} before "--", and the command to run after it`)
}
