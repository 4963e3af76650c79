import type { Command } from 'commander'

/** Loads the function that registers a command with its options, help and action. */
type CommandLoader = () => Promise<(program: Command) => void>

/** The commands by heading and name, in the order of the help. */
export const COMMANDS: Readonly<Record<string, Readonly<Record<string, CommandLoader>>>> = {
  'Run a node:': {
    init: async () => (await import('./commands/init.js')).addInit,
    serve: async () => (await import('./commands/serve.js')).addServe,
    config: async () => (await import('./commands/config.js')).addConfig,
    health: async () => (await import('./commands/health.js')).addHealth,
    dev: async () => (await import('./commands/dev.js')).addDev,
    sale: async () => (await import('./commands/sale.js')).addSale,
  },
  'Run commands under a lock:': {
    lock: async () => (await import('./commands/lock.js')).addLock,
    elect: async () => (await import('./commands/elect.js')).addElect,
    once: async () => (await import('./commands/once.js')).addOnce,
    schedule: async () => (await import('./commands/schedule.js')).addSchedule,
    group: async () => (await import('./commands/group.js')).addGroup,
  },
  'Inspect locks and nodes:': {
    top: async () => (await import('./commands/top.js')).addTop,
    locks: async () => (await import('./commands/locks.js')).addLocks,
    schedules: async () => (await import('./commands/schedules.js')).addSchedules,
    show: async () => (await import('./commands/show.js')).addShow,
    why: async () => (await import('./commands/why.js')).addWhy,
    watch: async () => (await import('./commands/watch.js')).addWatch,
    sessions: async () => (await import('./commands/sessions.js')).addSessions,
    status: async () => (await import('./commands/status.js')).addStatus,
    debug: async () => (await import('./commands/debug.js')).addDebug,
  },
  'Intervene in locks:': {
    'request-release': async () => (await import('./commands/request-release.js')).addRequestRelease,
    'force-release': async () => (await import('./commands/force-release.js')).addForceRelease,
    'end-session': async () => (await import('./commands/end-session.js')).addEndSession,
    suspend: async () => (await import('./commands/suspend.js')).addSuspend,
    resume: async () => (await import('./commands/resume.js')).addResume,
    settle: async () => (await import('./commands/settle.js')).addSettle,
    resize: async () => (await import('./commands/resize.js')).addResize,
  },
  'Administer the cluster:': {
    members: async () => (await import('./commands/members.js')).addMembers,
    transfer: async () => (await import('./commands/transfer.js')).addTransfer,
    results: async () => (await import('./commands/results.js')).addResults,
    backup: async () => (await import('./commands/backup.js')).addBackup,
    restore: async () => (await import('./commands/restore.js')).addRestore,
    salvage: async () => (await import('./commands/salvage.js')).addSalvage,
    verify: async () => (await import('./commands/verify.js')).addVerify,
    migrate: async () => (await import('./commands/migrate.js')).addMigrate,
    audit: async () => (await import('./commands/audit.js')).addAudit,
  },
  'Control access:': {
    certs: async () => (await import('./commands/certs.js')).addCerts,
    auth: async () => (await import('./commands/auth.js')).addAuth,
    role: async () => (await import('./commands/role.js')).addRole,
    user: async () => (await import('./commands/user.js')).addUser,
    token: async () => (await import('./commands/token.js')).addToken,
    can: async () => (await import('./commands/can.js')).addCan,
  },
  'Help:': {
    help: async () => (await import('./commands/help.js')).addHelp,
    completion: async () => (await import('./commands/completion.js')).addCompletion,
  },
}
