import type { Command } from 'commander'
import { RefusedError } from '../../client/errors.js'
import type { Reader } from '../../client/reading/reads.js'
import { CliError, EXIT } from '../exit-codes.js'
import { isPartlyHidden } from '../hidden-names.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { moment, validName } from '../parsers.js'
import { formatCount } from '../printing/count.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printError, printEscaped, printJson } from '../printing/print.js'
import { scheduleForJson, schedulesText, scheduleText } from '../printing/schedules.js'
import { commandFor } from '../printing/shell-word.js'
import { collect, withReaders } from '../reader.js'
import { Interventions } from '../sessions/interventions.js'

const HELP = `
Examples:
  lockkeeper schedules
  lockkeeper schedules payout
  lockkeeper schedules --json | jq -r 'select(.failed or .overdue).name'

Schedules in trouble come first. To pause one, use "lockkeeper suspend". A
schedule that is itself named "run" or "forget" is shown by "lockkeeper show".

${exitCodesOfConnecting({ 0: 'shown, even if a schedule is in trouble', 73: 'there is no such schedule' })}`

const RUN_HELP = `
Examples:
  lockkeeper schedules run payout
  lockkeeper schedules run payout --due 2027-03-01T02:00:00Z

With cron, the run is for the time in --due, which the job sees as its own. To
make up for a run, always give its time. Without --due, the run has the time of
the last one if that has failed or was interrupted, and otherwise the present.

The command does not wait for the run. Cron times stay as they are, but a period
and the minimum distance (atLeast) count from this run, so the next time may be
skipped. It needs the permission "force".

${exitCodesOfConnecting({
  0: 'a run is due',
  73: 'no such schedule, host or time, or it is paused, held, due or running',
  78: 'with --due: a node is too old; nothing was started',
})}`

const FORGET_HELP = `
Examples:
  lockkeeper schedules forget old-report

Stop its hosts first, or it begins again with its next time. A time that has run
may then run again. It needs the permission "force".

${exitCodesOfConnecting({ 0: 'forgotten', 73: 'there is no such schedule, or a run is in progress' })}`

export function addSchedules(program: Command): void {
  const schedules = program
    .command('schedules')
    .summary('show what ran; start or retire a schedule')
    .description('Lists the schedules with their last outcomes, or shows the last 20 runs of one.')
    .argument('[name]', 'name of a schedule', validName)
    .addOption(jsonOption('one schedule per line'))
    .addOption(connectOption())
    .enablePositionalOptions()
    .addHelpText('after', HELP)
    .action(async (name: string | undefined, { json = false }: JsonFlag, self: Command) => {
      await withReaders(addressesOf(self), ({ reader }) =>
        name === undefined ? listSchedules(reader, json) : showSchedule(reader, name, json),
      )
    })
  const intervention = (command: string, help: string): Command =>
    schedules
      .command(command)
      .argument('<name>', 'name of the schedule', validName)
      .addOption(jsonOption())
      .addOption(connectOption())
      .addHelpText('after', help)
  intervention('run', RUN_HELP)
    .summary('start a run now')
    .description('Starts a run of a schedule now, on one of its hosts.')
    .option('--due <time>', 'run this earlier time of its cron expression', moment)
    .action(runNow)
  intervention('forget', FORGET_HELP)
    .summary('retire a schedule')
    .description('Deletes the record of a schedule, with its runs. That ends its alerts.')
    .action(forget)
}

async function listSchedules(reader: Reader, json: boolean): Promise<void> {
  const isIncomplete = await isPartlyHidden(reader, '')
  if (json) for await (const schedule of reader.schedules()) printJson(scheduleForJson(schedule))
  else print(schedulesText(await collect(reader.schedules())))
  if (isIncomplete) printError('schedules that this client may not read are left out')
}

async function showSchedule(reader: Reader, name: string, json: boolean): Promise<void> {
  const schedule = await reader.schedule(name)
  if (schedule === undefined)
    throw new CliError(EXIT.conflict, `there is no schedule "${name}"; list them with "lockkeeper schedules"`)
  if (json) printJson(scheduleForJson(schedule))
  else print(scheduleText(schedule))
}

async function runNow(name: string, { due }: { readonly due?: number }, self: Command): Promise<void> {
  await using interventions = new Interventions(addressesOf(self))
  const request = due === undefined ? { name } : { name: '', earlier: { name, dueMs: due } }
  const { dueMs } = await interventions.perform('runSchedule', request).catch((error: unknown) => {
    // The name is valid, so `INVALID` can only come from an old node that lacks the field `earlier`.
    if (due !== undefined && error instanceof RefusedError && error.code === 'INVALID')
      throw new RefusedError(
        'UNSUPPORTED',
        'no run was started, because --due needs 0.12.0 or later on all nodes',
      )
    return rejectAsConflict(error)
  })
  if (self.optsWithGlobals<JsonFlag>().json) return printJson({ name, dueMs })
  const time = dueMs === 0 ? '' : ` for ${new Date(dueMs).toISOString()}`
  printEscaped(`A run of "${name}"${time} is due now. Follow it with (${commandFor('schedules', name)}).`)
}

async function forget(name: string, _: unknown, self: Command): Promise<void> {
  await using interventions = new Interventions(addressesOf(self))
  const { hostCount } = await interventions.perform('forgetSchedule', { name }).catch(rejectAsConflict)
  if (self.optsWithGlobals<JsonFlag>().json) printJson({ name, hostCount })
  else printEscaped(`Forgot the schedule "${name}".`)
  if (hostCount > 0)
    printError(
      `it still has ${formatCount(hostCount, 'host')}, so it begins again, and a time that has run may run again`,
    )
}

/** Reports a missing schedule or host as a conflict, because retrying would not help. */
function rejectAsConflict(error: unknown): never {
  const isMissing = error instanceof RefusedError && error.code === 'NOT_HELD'
  throw isMissing ? new CliError(EXIT.conflict, error.message) : error
}
