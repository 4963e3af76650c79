import type { Command, Refused } from '../../machine/commands/command.js'
import { refuse } from '../../machine/commands/refusals.js'
import { validateCommand } from '../../machine/commands/validate.js'
import { wasNotDone } from '../../protocol/key-calls.js'
import { noLeader, RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { scheduleRefusal } from '../admission/schedule-times.js'
import { submit } from '../admission/submit.js'
import type { FinalReply } from '../messages/operations.js'
import type { ServedClients } from '../served-clients.js'
import { PendingRequest } from './pending-request.js'
import { TimedCall } from './timed-call.js'

/** The longest that a call waits for a leader to commit its command. */
const LEADER_TIMEOUT_MS = 10_000
/**
 * The most copies of one acquire, including the original, that may wait on one node. They are limited because
 * a grant notifies them all, but its time budget allows for one.
 */
export const REQUESTS_PER_CLAIM_MAX = 4
const TOO_MANY_COPIES: Refused = refuse(
  'BUSY',
  `${REQUESTS_PER_CLAIM_MAX} earlier calls with this slot and seq wait on this node; cancel them, or repeat this one later`,
)

const UNKNOWN_OUTCOME = new RefusalError(
  'NO_LEADER',
  'this node has not seen the reply; the request may have taken effect',
)

/**
 * Proposes a command, and resolves with its reply, or rejects with a `RefusalError`. The wait for the log is
 * limited (see `TimedCall`), but the wait in a lock's queue is not. `onProposed` is called once the command
 * is on its way to the log. After that, `wasNotDone` is false for every rejection.
 */
export function propose(
  servedClients: ServedClients,
  caller: Caller,
  command: Command,
  onProposed: () => void = () => undefined,
): Promise<FinalReply> {
  return new Promise((resolve, reject) => {
    const { context } = servedClients
    const { machine } = context.replica
    const problem = validateCommand(command) ?? scheduleRefusal(command, caller.principal, machine)
    if (problem !== undefined) throw RefusalError.of(problem)
    let isProposed = false
    const request: PendingRequest = new PendingRequest(context.attachments, {
      isGone: false,
      onQueued: (_, claim) => {
        call.removeTimeout()
        call.isBrief = false
        caller.onQueued?.()
        const refusal = servedClients.refusalOf(call)
        if (refusal !== undefined) return call.refuse(refusal)
        if (context.attachments.waitingFor(claim) <= REQUESTS_PER_CLAIM_MAX) return
        request.leave()
        call.respond(context.replyQueue, () => resolve(TOO_MANY_COPIES))
      },
      onReply: (_, reply) => {
        // If a snapshot has replaced the machine, the outcome is unknown: the snapshot may include the first
        // copy of the command, and this reply may refuse a later copy.
        if (context.replica.machine !== machine) return call.refuse(UNKNOWN_OUTCOME)
        if (reply.kind === 'renewed' || reply.kind === 'renewedEach') servedClients.patience.onRenewed(caller)
        call.removeTimeout()
        call.respond(context.replyQueue, () => resolve(reply))
      },
    })
    const call = new TimedCall(servedClients, caller, LEADER_TIMEOUT_MS, noLeader, (error) => {
      request.leave()
      reject(isProposed && wasNotDone(error) ? UNKNOWN_OUTCOME : error)
    })
    const refusal = submit(context, command, request, servedClients.patience.waitMsMax(caller))
    if (refusal !== undefined) return call.refuse(refusal)
    isProposed = true
    onProposed()
  })
}
