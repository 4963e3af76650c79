import type { Command, Principal, Refused } from '../../machine/commands/command.js'
import { refuse } from '../../machine/commands/refusals.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { InputError } from '../../platform/input/input-error.js'
import { isNew } from '../../replica/command-traits/growth.js'

/**
 * Refuses the offer of a cron expression that would never run. The machine cannot do that, because it reads no expression. The permission
 * comes first, so that a stranger costs no search.
 */
export function expressionRefusal(
  command: Command,
  principal: Principal,
  machine: ReadonlyMachine,
): Refused | undefined {
  if (command.op !== 'acquire' || !command.offer?.cron || !isNew(command, machine)) return undefined
  const denied = machine.access.rules.check(principal, 'acquire', command.names)
  if (denied !== undefined) return denied
  try {
    CronTimes.of(command.offer.cron, command.offer.timeZone)
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    return refuse('INVALID', error.message)
  }
  return undefined
}
