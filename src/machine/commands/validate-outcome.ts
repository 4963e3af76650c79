/** Refuses a `finish` or a `settle` whose fields contradict each other. */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { Finish, Settle } from './generated.js'
import { type Refused, refuse } from './refusals.js'

export function validateOutcome(command: Finish | Settle): Refused | undefined {
  const { result, notDone, ttlMs } = command
  if (notDone !== (result === undefined)) return refuse('INVALID', 'give either a result or not_done')
  if (command.op === 'settle')
    return result === MARKERS.unknown
      ? refuse('INVALID', `${result} settles nothing; give a result`)
      : undefined
  if (notDone && (command.failed || command.exitCode !== undefined))
    return refuse('INVALID', 'failed and exit_code need a result, which may be empty')
  if (command.afterSession === command.session)
    return refuse('INVALID', 'after_session is the session of this request; name the lost one, or none')
  return command.repeatable && !notDone && ttlMs === 0
    ? refuse('INVALID', 'a repeatable result needs ttl_ms')
    : undefined
}
