import { type Command, Option } from 'commander'
import { quote } from '../../client/errors.js'
import type { HostOffer } from '../../client/primitives/schedules/offered-run.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { InputError } from '../../platform/input/input-error.js'
import { CliError, EXIT } from '../exit-codes.js'
import { ScheduledCommand } from '../jobs/wrapper/scheduled-command.js'
import { addJobOptions, addressesOf, connectOption, type HoldFlags, maxHoldOption } from '../options.js'
import { duration, validName } from '../parsers.js'
import { exitCodesOfRunning } from '../printing/help.js'
import { withSession } from '../sessions/session.js'

const HELP = `
Examples:
  lockkeeper schedule payout --cron '0 2 * * *' -- ./payout   as a service
  lockkeeper schedule sync --every 5m -- ./sync               as a service
  lockkeeper schedule dump --at-least 1h --quiet -- ./dump    in a crontab

With --cron or --every, this keeps running. Start it on each host: the cluster
gives each run to one of them, and records its outcome and its exit code. It
outlasts outages, and explains on stderr each run that fails or is skipped.
After a signal to stop, it exits with 0, or as the command that was running.

With only --at-least, it tries once, for a line of a crontab. The command runs
unless a run is in progress, or has begun within that time. Choose more than the
clocks of the hosts differ, and less than the period. Write a redirection inside
sh -c '...', or the shell of a host that skips the job empties the file.

No host repeats a run that has failed or was interrupted. A run holds the lock
on the name. Its environment, its signals and the loss of that lock are as with
"lockkeeper lock".

${exitCodesOfRunning({
  75: "with only --at-least: it is not this host's turn; nothing was started",
  78: 'with only --at-least: a node is too old; nothing was started',
})}`

interface ScheduleFlags extends HoldFlags {
  readonly cron?: string
  readonly timeZone?: string
  readonly every?: number
  readonly atLeast?: number
}

export function addSchedule(program: Command): void {
  const length = duration(1, LIMITS.nameAttributeMsMax)
  const schedule = program
    .command('schedule')
    .summary('run a command on one host, each time it is due')
    .description('Runs a command on one of all hosts with the same schedule, each time it is due.')
    .usage('[options] <name> -- <command...>')
    .argument('<name>', 'name of the schedule', validName)
    .argument('<command...>', 'command to run, with its arguments')
    .option('--cron <expression>', 'times of the runs; with six fields, the first is the second')
    .option('--time-zone <zone>', 'with --cron: a place, such as Europe/Berlin (default: UTC)')
    .addOption(
      new Option('--every <duration>', 'time from the start of one run to that of the next')
        .argParser(length)
        .conflicts('cron'),
    )
    .option('--at-least <duration>', 'begin no run within this time of the start of another', length)
    .addOption(
      new Option('--quiet', 'with only --at-least: do not explain that another host has the run').conflicts([
        'cron',
        'every',
      ]),
    )
    .addOption(maxHoldOption())
  addJobOptions(schedule, 'names this host in the record (default: its user, name and process)')
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(scheduleAndRun)
}

async function scheduleAndRun(
  name: string,
  command: string[],
  flags: ScheduleFlags,
  self: Command,
): Promise<void> {
  const offer = toOffer(name, flags)
  const isService = flags.cron !== undefined || flags.every !== undefined
  const request = {
    ...flags,
    addresses: addressesOf(self),
    command,
    target: quote([name]),
    awaitsBackground: true,
    ...(isService ? { lazy: true } : { waitMs: 0 }),
  }
  process.exitCode = await withSession(request, (session) => {
    const scheduled = new ScheduledCommand(session, offer, command, flags.maxHold)
    return isService ? scheduled.serve() : scheduled.tryOnce()
  })
}

function toOffer(
  name: string,
  { cron, timeZone, every = 0, atLeast = 0, label = '' }: ScheduleFlags,
): HostOffer {
  if (cron === undefined && timeZone !== undefined) throw new CliError(EXIT.usage, '--time-zone needs --cron')
  if (cron === undefined && every === 0 && atLeast === 0)
    throw new CliError(EXIT.usage, 'say when the command runs: give --cron, --every or --at-least')
  try {
    if (cron !== undefined) CronTimes.of(cron, timeZone ?? 'UTC')
  } catch (error) {
    throw error instanceof InputError ? new CliError(EXIT.usage, error.message) : error
  }
  return { name, label, cron: cron ?? '', timeZone: timeZone ?? '', everyMs: every, atLeastMs: atLeast }
}
