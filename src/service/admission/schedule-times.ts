/**
 * The machine never parses cron expressions, so a node checks everything that depends on them before it
 * proposes a command.
 */
import { ScheduleTimes } from '../../cluster/schedules/due-times.js'
import type { Command, Offer, Principal, Refused, RunSchedule } from '../../machine/commands/command.js'
import { refuse } from '../../machine/commands/refusals.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { timeKeyOf } from '../../machine/schedules/schedules.js'
import { problemOfDayFields } from '../../platform/cron/cron-spelling.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { InputError } from '../../platform/input/input-error.js'
import { isNew } from '../../replica/command-traits/growth.js'

const DATE_MS_MAX = Date.UTC(9999, 0)
const UNKNOWN_TIME = refuse(
  'CONFLICT',
  'no run was started, because the schedule has no such time; copy one from "lockkeeper schedules NAME"',
)

/**
 * Checks the cron expression or the due time in a command. An unauthorized request is not checked, which
 * would cost time and reveal the schedule. It is left for the machine to refuse, because this node's policy
 * may be outdated, and a copy may already be in the log (P5).
 */
export function scheduleRefusal(
  command: Command,
  principal: Principal,
  machine: ReadonlyMachine,
): Refused | undefined {
  const may = (verb: 'acquire' | 'force', name: string): boolean =>
    machine.access.rules.authorize(principal, verb, name).isAllowed
  if (command.op === 'acquire' && command.offer?.cron && isNew(command, machine))
    return may('acquire', command.names[0]!)
      ? checkExpression(command.names[0]!, command.offer, machine)
      : undefined
  if (command.op === 'runSchedule' && command.dueMs > 0 && isNew(command, machine))
    return may('force', command.name) ? checkEarlierTime(command, machine) : undefined
  return undefined
}

/**
 * Refuses an invalid or ambiguous expression. An ambiguous one that the schedule already has stays allowed,
 * because hosts offer it again for each run.
 */
function checkExpression(
  name: string,
  offer: Offer,
  { schedules, rules }: ReadonlyMachine,
): Refused | undefined {
  try {
    CronTimes.of(offer.cron, offer.timeZone)
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    return refuse('INVALID', error.message)
  }
  const isStored = schedules.get(name)?.times.some((time) => timeKeyOf(time) === timeKeyOf(offer))
  const problem = isStored || !rules.refusesAmbiguousDays ? undefined : problemOfDayFields(offer.cron)
  return problem === undefined ? undefined : refuse('INVALID', `cron '${offer.cron}' ${problem}`)
}

/**
 * Refuses to repeat a time at which the schedule was never due. With a mistyped time, the run would get new
 * `once` keys, and redo work that the failed run has finished.
 */
function checkEarlierTime({ name, dueMs }: RunSchedule, machine: ReadonlyMachine): Refused | undefined {
  const schedule = machine.schedules.get(name)
  if (schedule === undefined || schedule.runs.some((run) => run.dueMs === dueMs || run.firstDueMs === dueMs))
    return undefined
  const now = machine.schedules.clock.momentAt(machine.at)
  const isNamed =
    dueMs <= DATE_MS_MAX &&
    new ScheduleTimes(machine.scheduleReading, schedule, now).keysNaming(dueMs).length > 0
  return isNamed ? undefined : UNKNOWN_TIME
}
