/**
 * What is invalid in any state. The front end checks it before it proposes. The machine checks it again, because a
 * command in the log may come from another version, and must be refused the same way on every node.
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

/** `INVALID`, `LIMIT` or `UNSUPPORTED`, with a message that says what to do; undefined if all is well. */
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

/** An invalid request is stored in its slot with its refusal, unless its slot or seq is invalid. */
export function remembersRefusal(command: Command): command is Request {
  return 'slot' in command && checkRequestIdFields(command) === undefined
}
