import { type Command, Option } from 'commander'
import { quote } from '../../client/errors.js'
import type { Held, Permits } from '../../client/index.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { CliError, EXIT, SkippedError } from '../exit-codes.js'
import { hookTimeoutOption, shellLine } from '../hook-options.js'
import { Demoter } from '../jobs/wrapper/demoter.js'
import { demotionKey, EarlierDemotions } from '../jobs/wrapper/earlier-demotions.js'
import { runAndRelease } from '../jobs/wrapper/held-command.js'
import { heldTogether, type JobLocks } from '../jobs/wrapper/job-locks.js'
import {
  addJobOptions,
  addressesOf,
  connectOption,
  type HoldFlags,
  lockDelayOption,
  maxHoldOption,
  priorityOption,
  quietOption,
  waitOption,
} from '../options.js'
import { duration, repeated, validName, wholeNumber } from '../parsers.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { acquire, areTaken, statesOf } from '../sessions/acquire.js'
import { type CliSession, withSession } from '../sessions/session.js'

/** Options that a semaphore does not have. */
const LOCK_ONLY = ['and', 'shared', 'steal', 'minHold', 'lockDelay']

const HELP = `
Examples:
  lockkeeper lock backup -- ./backup.sh                   wait for the lock
  lockkeeper lock payout --wait 0 -- ./payout             skip if it is taken
  lockkeeper lock job --wait 0 --min-hold 1h -- ./job     at most once an hour
  lockkeeper lock a/1 --and b/2 -- ./transfer             both locks, or neither
  lockkeeper lock report --shared -- ./read-report        with other readers
  lockkeeper lock licence --of 5 -- ./render              at most 5 at a time
  lockkeeper lock gpu/0 --or gpu/1 -- ./train             whichever is free

Environment of the command:
  LOCKKEEPER_TOKEN           fencing token, greater than all granted before
  LOCKKEEPER_NAME            name of the lock
  LOCKKEEPER_NAMES           all names, one per line
  LOCKKEEPER_TOKENS          the token of each name, one per line
  LOCKKEEPER_PERMIT_NUMBERS  numbers of the permits, separated by spaces
  LOCKKEEPER_PID             with --max-hold: send it SIGURG to report progress

Pass the token to the resource that the lock protects, and let the resource
refuse every token that is smaller than the greatest it has seen.

SIGINT, SIGTERM, SIGHUP and SIGQUIT are forwarded once to the command's process
group. It may take its time to stop, and keeps the lock until its last worker
has ended. A second signal to stop also reaches its other process groups, such
as that of timeout. When only workers are left, another signal kills them.

If the lock is lost, the command and all its descendants are sent one SIGTERM,
and SIGKILL before another client can be granted the lock. This also happens if
lockkeeper is killed or frozen. A process that can't be stopped, such as one of
another user, is named on stderr. Only the fencing token protects the resource
from it, if the lock was taken by force (--steal, force-release), or after the
machine was suspended.

Work that the command hands to Docker, systemd or ssh cannot be stopped. Run
lockkeeper inside the container, in the unit or on the other host, stop the work
in --on-lost, or pass the token on. See docs/use/scripts.md.

When the command exits with 0, what it has left in its process group keeps the
lock for up to a minute. If it is then ended, the exit code is 70. After other
exit codes it gets two seconds. Daemons that have left the group go on, and with
--leave-running everything does. After the exit codes 137 and 143, only
processes that have made a new session go on.

On Linux, the command gets the terminal, so sudo and ssh can ask for a password,
unless stdin or stderr is redirected or stdout is a pipe. If all output is
redirected from the terminal, as under nohup, SIGHUP is ignored.

${exitCodesOfRunning({ 75: 'the lock is taken, or was not granted in time; nothing was started' })}`

interface LockFlags extends HoldFlags {
  readonly and?: readonly string[]
  readonly or?: readonly string[]
  readonly count?: number
  readonly shared?: boolean
  readonly permits?: number
  readonly of?: number
  readonly wait?: number
  readonly quiet?: boolean
  readonly priority: number
  readonly steal?: boolean
  readonly minHold: number
  readonly lockDelay: number
  readonly hookTimeout: number
}

export function addLock(program: Command): void {
  const lock = program
    .command('lock')
    .summary('run a command while holding a lock')
    .description('Acquires a lock, runs a command, and releases the lock when the command exits.')
    .usage('[options] <name> -- <command...>')
    .argument('<name>', 'name of the lock', validName)
    .argument('<command...>', 'command to run, with its arguments')
    .addOption(waitOption())
    .addOption(quietOption())
    .option('--and <name>', 'also acquire this lock, all or none; repeatable', repeated(validName))
    .addOption(
      new Option('--or <name>', 'acquire the first lock that is free, without waiting; repeatable')
        .argParser(repeated(validName))
        .conflicts(['and', 'of', 'priority', 'shared', 'steal']),
    )
    .option(
      '--count <n>',
      'with --or: the most locks to acquire (default: 1)',
      wholeNumber(1, LIMITS.candidateNamesMax),
    )
    .option('--shared', 'share the lock with others that use --shared')
    .addOption(
      new Option('--of <capacity>', 'use a semaphore with this number of permits, the same for all callers')
        .argParser(wholeNumber(1, LIMITS.capacityMax))
        .conflicts(LOCK_ONLY),
    )
    .option(
      '--permits <n>',
      'with --of: permits to acquire (default: 1)',
      wholeNumber(1, LIMITS.permitsPerClaimMax),
    )
    .addOption(priorityOption())
    .addOption(new Option('--steal', 'take the lock from its holder').conflicts('shared'))
    .addOption(
      new Option(
        '--min-hold <duration>',
        'even if the lock ends earlier, grant it to nobody until this long after the grant',
      )
        .argParser(duration(0, LIMITS.nameAttributeMsMax))
        .default(0, '0s'),
    )
    .addOption(lockDelayOption())
    .option('--on-lost <line>', 'shell line to run if the lock is lost while it is held', shellLine)
    .addOption(hookTimeoutOption())
    .addOption(maxHoldOption())
  addJobOptions(lock).addOption(connectOption()).addHelpText('after', HELP).action(lockAndRun)
}

async function lockAndRun(name: string, command: string[], options: LockFlags, self: Command): Promise<void> {
  if (options.count !== undefined && options.or === undefined)
    throw new CliError(EXIT.usage, '--count needs --or <name>, the other locks to choose from')
  if (options.or !== undefined && (options.wait ?? 0) > 0)
    throw new CliError(EXIT.usage, '--or never waits; leave out --wait')
  if (options.permits !== undefined && options.of === undefined)
    throw new CliError(EXIT.usage, '--permits needs --of <capacity>, the size of the semaphore')
  if ((options.permits ?? 1) > (options.of ?? 1))
    throw new CliError(EXIT.usage, `--permits must be at most --of, which is ${options.of}`)
  const names = [name, ...(options.and ?? options.or ?? [])]
  const target = quote(names)
  const request = {
    ...options,
    addresses: addressesOf(self),
    command,
    waitMs: options.wait,
    target,
    awaitsBackground: true,
  }
  process.exitCode = await withSession(request, async (session) => {
    const take = options.or === undefined ? acquireLock : acquireFree
    const held = await take(session, names, { ...options, label: options.label ?? command[0]! })
    const { maxHold: maxHoldMs, lockDelay: lockDelayMs, onLost, hookTimeout } = options
    const key = demotionKey(held.names, '')
    if (onLost !== undefined) await new EarlierDemotions(key, hookTimeout).ended(session.signals.interrupted)
    const demoter = new Demoter(session.supervisors, options, key)
    return await runAndRelease(held, request, session, { maxHoldMs, lockDelayMs, demoter })
  })
}

async function acquireFree(
  { keeper, signals }: CliSession,
  names: readonly string[],
  options: LockFlags & { readonly label: string },
): Promise<JobLocks> {
  const { count = 1, quiet, label, minHold: minHoldMs, lockDelay: lockDelayMs } = options
  const locks = await keeper.tryLockAny(names, {
    count,
    label,
    minHoldMs,
    lockDelayMs,
    signal: signals.interrupted,
  })
  if (locks.length > 0) return heldTogether(locks)
  if (quiet && areTaken(await statesOf(keeper, names))) throw new SkippedError()
  throw new CliError(EXIT.tempFail, `none of the ${names.length} locks is free`)
}

function acquireLock(
  session: CliSession,
  names: readonly string[],
  options: LockFlags & { readonly label: string },
): Promise<Held | Permits> {
  const { label, priority, of: capacity, permits = 1 } = options
  return acquire<Held | Permits>(session, names, (waiting) => {
    const common = { ...waiting, label, priority, ifAvailable: false } as const
    if (capacity !== undefined)
      return session.keeper.semaphore(names[0]!, { capacity }).acquire({ ...common, permits })
    const { shared = false, steal = false, minHold: minHoldMs, lockDelay: lockDelayMs } = options
    const mode = shared ? 'shared' : 'exclusive'
    return session.keeper.lock(names, { ...common, mode, steal, minHoldMs, lockDelayMs })
  })
}
