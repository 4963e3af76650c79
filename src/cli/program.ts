import { Command } from 'commander'
import { version } from '../platform/version.js'
import { addAudit } from './commands/audit.js'
import { addAuth } from './commands/auth.js'
import { addBackup } from './commands/backup.js'
import { addCan } from './commands/can.js'
import { addCerts } from './commands/certs.js'
import { addCompletion } from './commands/completion.js'
import { addConfig } from './commands/config.js'
import { addDebug } from './commands/debug.js'
import { addDev } from './commands/dev.js'
import { addElect } from './commands/elect.js'
import { addEndSession } from './commands/end-session.js'
import { addForceRelease } from './commands/force-release.js'
import { addGroup } from './commands/group.js'
import { addHealth } from './commands/health.js'
import { addHelp } from './commands/help.js'
import { addLock } from './commands/lock.js'
import { addLocks } from './commands/locks.js'
import { addMembers } from './commands/members.js'
import { addMigrate } from './commands/migrate.js'
import { addOnce } from './commands/once.js'
import { addRequestRelease } from './commands/request-release.js'
import { addResize } from './commands/resize.js'
import { addRestore } from './commands/restore.js'
import { addResults } from './commands/results.js'
import { addResume } from './commands/resume.js'
import { addRole } from './commands/role.js'
import { addSale } from './commands/sale.js'
import { addSalvage } from './commands/salvage.js'
import { addServe } from './commands/serve.js'
import { addSessions } from './commands/sessions.js'
import { addSettle } from './commands/settle.js'
import { addShow } from './commands/show.js'
import { addStatus } from './commands/status.js'
import { addSuspend } from './commands/suspend.js'
import { addToken } from './commands/token.js'
import { addTop } from './commands/top.js'
import { addTransfer } from './commands/transfer.js'
import { addUser } from './commands/user.js'
import { addVerify } from './commands/verify.js'
import { addWatch } from './commands/watch.js'
import { addWhy } from './commands/why.js'
import { addDeprecated } from './deprecated.js'
import { guardJobOptions } from './job-options.js'
import { defaultConnectOption, tlsOption, tokenFileOption } from './options.js'
import { shareInput } from './shared-input.js'

/**
 * In the order of the help. Each adds itself, with its options, its help and what it does. What it needs beyond the client,
 * it imports when it runs: to load a node takes longer than all that `lockkeeper lock` does.
 */
const COMMANDS: Readonly<Record<string, readonly ((program: Command) => void)[]>> = {
  'Run a node:': [addServe, addConfig, addHealth, addDev, addSale],
  'Run commands under a lock:': [addLock, addElect, addOnce, addGroup],
  'Inspect locks and nodes:': [addTop, addLocks, addShow, addWhy, addWatch, addSessions, addStatus, addDebug],
  'Intervene in locks:': [
    addRequestRelease,
    addForceRelease,
    addEndSession,
    addSuspend,
    addResume,
    addSettle,
    addResize,
  ],
  'Administer the cluster:': [
    addMembers,
    addTransfer,
    addResults,
    addBackup,
    addRestore,
    addSalvage,
    addVerify,
    addMigrate,
    addAudit,
  ],
  'Control access:': [addCerts, addAuth, addRole, addUser, addToken, addCan],
  'Help:': [addHelp, addCompletion],
}

const HELP = `
Examples:
  lockkeeper dev                               start a cluster for development
  lockkeeper lock backup -- ./backup.sh        run a command under a lock
  lockkeeper locks                             see who holds which lock

Options, examples and exit codes of a command: lockkeeper help <command>`

/**
 * The command line. `parseAsync` sets `process.exitCode`, and rejects as the command does or with a `CommanderError`, whose
 * message has been printed.
 *
 * @param args what will be parsed
 */
export function createProgram(args: readonly string[]): Command {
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
  for (const [heading, commands] of Object.entries(COMMANDS)) {
    program.commandsGroup(heading)
    for (const add of commands) add(program)
  }
  addDeprecated(program)
  shareInput(program)
  guardJobOptions(program)
  return program
}

/** What follows `--` is the command to run, whole: otherwise its first word could be taken for a name. */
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
