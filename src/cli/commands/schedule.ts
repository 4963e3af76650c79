import { type Command, Option } from 'commander'
import { quote } from '../../client/errors.js'
import type { HostOffer } from '../../client/primitives/schedules/offered-run.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { InputError } from '../../platform/input/input-error.js'
import { checkJobs } from '../crontab/check.js'
import { loadCrontab } from '../crontab/crontab.js'
import { COMMENT_FLAGS, COMMENT_OPTIONS } from '../crontab/job-comment.js'
import { serveCrontab } from '../crontab/serve.js'
import { CliError, EXIT } from '../exit-codes.js'
import { assertOutsideRun } from '../jobs/schedule/scheduled-command.js'
import { ScheduleService } from '../jobs/schedule/service.js'
import { tryOnce } from '../jobs/schedule/single-try.js'
import {
  addJobOptions,
  addressesOf,
  atLeastOption,
  connectOption,
  DEFAULT_ADDRESSES,
  type HoldFlags,
  maxHoldOption,
} from '../options.js'
import { duration, validName } from '../parsers.js'
import { printInBackground } from '../printing/background.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { printError } from '../printing/print.js'
import { withSession } from '../sessions/session.js'

const FILE_FINISH_MS = 60 * 60 * 1000

const HELP = `
Examples:
  lockkeeper schedule --file jobs.crontab                     as a service
  lockkeeper schedule --file jobs.crontab --check             needs no cluster
  lockkeeper schedule payout --cron '0 2 * * *' -- ./payout   as a service
  lockkeeper schedule sync --every 5m -- ./sync               as a service
  lockkeeper schedule dump --at-least 1h --quiet -- ./dump    in a crontab

With --file, --cron or --every, this keeps running. Start it on each host: the
cluster gives each run to one of them, and records its outcome and its exit
code. It outlasts outages, and explains on stderr the runs that fail or are
skipped. After a signal to stop, it exits with 0, or as a command that has
failed after it got that signal.

The file is a user's crontab that sets CRON_TZ. A comment above each job names
it, as in "# lockkeeper: payout --max-hold 2h". That comment accepts
${COMMENT_FLAGS.join(', ')}.
There, --max-hold is absolute. A job runs in HOME, with this environment and the
variables above it. It has no terminal, and each line of its output begins with
its name. See docs/use/scripts.md.

With --finish, SIGTERM and SIGHUP let the runs in progress end by themselves,
and no further run begins. After that time, at a second signal or at Ctrl-C,
their commands get the signal, and --kill-after begins.

With only --at-least, it tries once, for a line of a crontab. The command runs
unless a run is in progress, or has begun within that time. Choose more than the
clocks of the hosts differ, and less than the period. Write a redirection inside
sh -c '...', or the shell of a host that skips the job empties the file.

No host repeats a run that has failed or was interrupted. A run holds the lock
on the name. Its environment, its signals and the loss of that lock are as with
"lockkeeper lock". With a cron expression, LOCKKEEPER_DUE has the time that the
run is for, such as 2030-01-31T01:00:00.000Z. LOCKKEEPER_SCHEDULES names the
schedule, so that "lockkeeper schedule" with that name is refused in the run.

${exitCodesOfRunning({
  64: 'the command line or the file is invalid; nothing was started',
  66: 'the file cannot be read',
  75: "with only --at-least: it is not this host's turn; nothing was started",
  78: 'with only --at-least: a node is too old; nothing was started',
})}`

interface ScheduleFlags extends HoldFlags {
  readonly file?: string
  readonly check?: boolean
  readonly finish?: number
  readonly cron?: string
  readonly timeZone?: string
  readonly every?: number
  readonly atLeast?: number
}

export function addSchedule(program: Command): void {
  const schedule = program
    .command('schedule')
    .summary('run a command on one host, each time it is due')
    .description('Runs a command on one of all hosts with the same schedule, each time it is due.')
    .usage('[options] (--file <file> | <name> -- <command...>)')
    .argument('[name]', 'name of the schedule', validName)
    .argument('[command...]', 'command to run, with its arguments')
    .addOption(
      new Option('--file <file>', 'run every job of this crontab').conflicts([
        'cron',
        'timeZone',
        'every',
        'quiet',
        ...COMMENT_OPTIONS,
      ]),
    )
    .option('--check', 'with --file: print each job with its next three times, and run nothing')
    .option('--cron <expression>', 'times of the runs; with six fields, the first is the second')
    .option('--time-zone <zone>', 'with --cron: a place, such as Europe/Berlin (default: UTC)')
    .addOption(
      new Option('--every <duration>', 'time from the start of one run to that of the next')
        .argParser(duration(1, LIMITS.nameAttributeMsMax))
        .conflicts('cron'),
    )
    .addOption(atLeastOption())
    .addOption(
      new Option('--quiet', 'with only --at-least: do not explain that another host has the run').conflicts([
        'cron',
        'every',
      ]),
    )
    .addOption(maxHoldOption())
    .option(
      '--finish <duration>',
      'after SIGTERM, let runs go on for this long (default: 1h with --file, or 0s)',
      duration(0, LIMITS.waitMsMax),
    )
  addJobOptions(schedule, 'names this host in the record (default: its user, name and process)')
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (name: string | undefined, command: string[], flags: ScheduleFlags, self: Command) => {
      if (flags.file !== undefined) {
        if (name !== undefined) self.error('error: --file takes no name and no command; the file has those')
        await scheduleFile(flags.file, flags, addressesOf(self))
      } else if (flags.check) self.error('error: --check needs --file')
      else if (name === undefined) self.error("error: missing required argument 'name'")
      else if (command.length === 0) self.error("error: missing required argument 'command'")
      else await scheduleCommand(name, command, flags, addressesOf(self))
    })
}

async function scheduleFile(file: string, flags: ScheduleFlags, addresses: readonly string[]): Promise<void> {
  const { check, ttl, label = '', finish: finishMs = FILE_FINISH_MS } = flags
  const { jobs, notices } = loadCrontab(file)
  for (const notice of notices) printError(`${file}, ${notice}`)
  if (addresses === DEFAULT_ADDRESSES && jobs.some(({ variables }) => 'LOCKKEEPER_ADDRESSES' in variables))
    printError(`LOCKKEEPER_ADDRESSES in ${file} applies only to its jobs. Set it for the service too`)
  if (check) return checkJobs(file, jobs)
  for (const { name } of jobs) assertOutsideRun(name)
  process.exitCode = await serveCrontab(jobs, { addresses, ttl, label, finishMs })
}

async function scheduleCommand(
  name: string,
  command: string[],
  flags: ScheduleFlags,
  addresses: readonly string[],
): Promise<void> {
  const { finish: finishMs = 0, maxHold: maxHoldMs } = flags
  const offer = toOffer(name, flags)
  assertOutsideRun(name)
  const isService = flags.cron !== undefined || flags.every !== undefined
  const request = {
    ...flags,
    addresses,
    command,
    target: quote([name]),
    awaitsBackground: true,
    ...(isService ? { lazy: true } : { waitMs: 0 }),
  }
  const scheduled = { offer, job: request, maxHoldMs }
  process.exitCode = await withSession(request, (session) =>
    isService
      ? new ScheduleService(session, finishMs, printInBackground).serve([scheduled])
      : tryOnce(session, scheduled, finishMs),
  )
}

function toOffer(
  name: string,
  { cron, timeZone, every = 0, atLeast = 0, label = '' }: ScheduleFlags,
): HostOffer {
  if (cron === undefined && timeZone !== undefined) throw new CliError(EXIT.usage, '--time-zone needs --cron')
  if (cron === undefined && every === 0 && atLeast === 0)
    throw new CliError(EXIT.usage, 'say when the command runs: give --cron, --every or --at-least')
  try {
    const expression = cron === undefined ? '' : CronTimes.of(cron, timeZone || 'UTC').expression
    return { name, label, cron: expression, timeZone: timeZone ?? '', everyMs: every, atLeastMs: atLeast }
  } catch (error) {
    throw error instanceof InputError ? new CliError(EXIT.usage, error.message) : error
  }
}
