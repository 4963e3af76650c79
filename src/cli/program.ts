import type { Command } from 'commander'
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
import { programWith } from './root-command.js'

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

/** The command line with all of its commands: see `programWith`. */
export function createProgram(args: readonly string[]): Command {
  return programWith(addCommands, args)
}

function addCommands(program: Command): void {
  for (const [heading, commands] of Object.entries(COMMANDS)) {
    program.commandsGroup(heading)
    for (const add of commands) add(program)
  }
  addDeprecated(program)
}
