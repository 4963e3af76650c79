/**
 * The checks of a command that do not depend on the state. The service runs them before it proposes a
 * command. The machine runs them again, because the command may come from another version, and every node
 * must refuse it in the same way.
 */

import { workOfNames } from '../backlog/budget.js'
import type { Request } from './command.js'
import { type Command, checkCommandFields, checkRequestIdFields } from './generated.js'
import { LIMITS } from './limits.js'
import { type Refused, refuse, UNSUPPORTED } from './refusals.js'
import { validateClaim } from './validate-claim.js'
import { validateOutcome } from './validate-outcome.js'
import { validatePolicy } from './validate-policy.js'
import { validateSwap } from './validate-swap.js'

/** Returns `INVALID`, `LIMIT` or `UNSUPPORTED`, or undefined if the command is valid. */
export function validateCommand(command: Command): Refused | undefined {
  if (command.op === 'unknown' || command.op === 'unknownRequest') return UNSUPPORTED
  const problem = checkCommandFields(command)
  if (problem !== undefined) return problem
  if (command.op === 'acquire') return validateClaim(command)
  if (command.op === 'resize' && command.unset !== (command.capacity === undefined))
    return refuse('INVALID', 'give either a capacity or unset')
  if (command.op === 'finish' || command.op === 'settle') return validateOutcome(command)
  if (command.op === 'swap') return validateSwap(command)
  if (command.op === 'forgetResults' && workOfNames(command.keys) > LIMITS.forgottenKeysMax)
    return refuse('INVALID', 'these keys are too long for one command; forget fewer at once')
  return command.op === 'setAccessPolicy' ? validatePolicy(command.policy) : undefined
}

/** True if the refusal of an invalid command can be stored, which requires a valid slot and seq. */
export function remembersRefusal(command: Command): command is Request {
  return 'slot' in command && checkRequestIdFields(command) === undefined
}
