import type { Command, CommandReply } from '../../machine/commands/command.js'
import { validateCommand } from '../../machine/commands/validate.js'
import { wasNotDone } from '../../protocol/key-calls.js'
import { noLeader, RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { submit } from '../admission/submit.js'
import type { ServedClients } from '../served-clients.js'
import { TimedCall } from './timed-call.js'

/** How long a call without a deadline waits for a leader. */
export const LEADER_TIMEOUT_MS = 10_000

/** For a command that was proposed, and may yet be applied. */
const UNKNOWN_OUTCOME = new RefusalError(
  'NO_LEADER',
  'this node has not seen the reply; the request may have taken effect',
)

/**
 * Resolves with the reply to a command that never waits in a queue, in a step of the caller's connection. Rejects with a
 * `RefusalError`. `onProposed` is called if the command is on its way to the log: from then on, `wasNotDone` is false for
 * every rejection.
 */
export function propose(
  servedClients: ServedClients,
  caller: Caller,
  command: Command,
  onProposed: () => void = () => undefined,
): Promise<CommandReply> {
  return new Promise((resolve, reject) => {
    const problem = validateCommand(command)
    if (problem !== undefined) throw RefusalError.of(problem)
    const { context } = servedClients
    const { machine } = context.replica
    let isProposed = false
    const listener = {
      isGone: false,
      onReply: (reply: CommandReply): void => {
        if (listener.isGone) return
        // A snapshot may have skipped the first copy, and this may be the refusal of a later one.
        if (context.replica.machine !== machine) return call.refuse(UNKNOWN_OUTCOME)
        call.removeTimeout()
        call.resume(() => resolve(reply))
      },
    }
    const call = new TimedCall(servedClients, caller, LEADER_TIMEOUT_MS, noLeader, (error) => {
      listener.isGone = true
      reject(isProposed && wasNotDone(error) ? UNKNOWN_OUTCOME : error)
    })
    const refusal = submit(context, command, listener)
    if (refusal !== undefined) return call.refuse(refusal)
    isProposed = true
    onProposed()
  })
}
