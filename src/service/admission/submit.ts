import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { RefusalError } from '../../protocol/refusal.js'
import { traitsOf } from '../../replica/command-traits/command-traits.js'
import { isNew, LARGE_SESSION } from '../../replica/command-traits/growth.js'
import type { ReplyListener } from '../../replica/proposals/proposals.js'
import type { ServiceContext } from '../service-context.js'
import { finishesWork, takesNewKey, withinMemory } from './once-steps.js'
import { reservedNameRefusal } from './reserved-names.js'

/**
 * Proposes a command, or returns a refusal. A shortage yields `BUSY` rather than a final refusal, because an
 * earlier copy of the command may already be in the log. With `waitMsMax`, a renewal may bypass the log, and
 * wait that long to be batched.
 */
export function submit(
  {
    reserves,
    proposals,
    unloggedRenewals,
    replica,
    lateRenewals,
    sessionBudget,
    levelProblem,
  }: Pick<
    ServiceContext,
    | 'reserves'
    | 'proposals'
    | 'unloggedRenewals'
    | 'replica'
    | 'lateRenewals'
    | 'sessionBudget'
    | 'levelProblem'
  >,
  command: Command,
  client: ReplyListener,
  waitMsMax?: number,
): RefusalError | undefined {
  const reserved = reservedNameRefusal(command)
  if (reserved !== undefined) return reserved
  const traits = traitsOf(command)
  const { machine } = replica
  for (const { session } of traits.renewedSessions(command)) lateRenewals.onRenewal(session)
  if (waitMsMax !== undefined && unloggedRenewals.submit(command, client, waitMsMax)) return undefined
  const noRoom = traits.relieves(command, machine) ? undefined : shortageRefusal(reserves, command, machine)
  if (noRoom !== undefined) return noRoom
  const listener = machine.level < machine.levelMax ? explainingLevel(client, levelProblem) : client
  const reservation = sessionBudget.reserve(command, listener)
  if (reservation instanceof RefusalError) return reservation
  if (proposals.submit(withinMemory(command, reserves, machine), reservation ?? listener)) return undefined
  reservation?.release()
  return tooManyInProgress()
}

function shortageRefusal(
  reserves: ServiceContext['reserves'],
  command: Command,
  machine: ReadonlyMachine,
): RefusalError | undefined {
  const traits = traitsOf(command)
  const { shortage, nearShortage, resultShortage, criticalShortage } = reserves
  if (shortage !== undefined && traits.growsState(command, machine) && !finishesWork(command, machine))
    return RefusalError.noRoom(
      `nothing new is accepted because of ${shortage}. Releases and renewals are accepted; send the same request again later`,
    )
  if (
    criticalShortage !== undefined &&
    (traits.growsState(command, machine) || traits.takesMemory(command, machine))
  )
    return new RefusalError(
      'BUSY',
      `this node accepts nothing that takes memory because of ${criticalShortage}. Send the same request again later, or to another node`,
    )
  if (
    nearShortage !== undefined &&
    traits.growsLargeSession(command, machine) &&
    !finishesWork(command, machine)
  )
    return RefusalError.noRoom(
      `sessions with ${LARGE_SESSION.claims} claims or more, or with ${LARGE_SESSION.slots} slots, may not grow because of ${nearShortage}. Send the same request again later`,
    )
  if (resultShortage !== undefined && takesNewKey(command, machine))
    return RefusalError.noRoom(
      `the work was not started because of ${resultShortage}. Send the same request again later`,
    )
  const scheduleShortage = createsSchedule(command, machine) ? reserves.scheduleShortage : undefined
  if (scheduleShortage !== undefined)
    return RefusalError.noRoom(
      `the schedule was not created because of ${scheduleShortage}. Send the same request again later`,
    )
  return undefined
}

function createsSchedule(command: Command, machine: ReadonlyMachine): boolean {
  if (command.op !== 'acquire' || command.offer === undefined) return false
  return isNew(command, machine) && machine.schedules.get(command.names[0]!) === undefined
}

/**
 * Rewrites an `UNSUPPORTED` reply to say which node holds the feature level back, which the machine does not
 * know.
 */
function explainingLevel(listener: ReplyListener, levelProblem: () => string): ReplyListener {
  return {
    get isGone() {
      return listener.isGone
    },
    onReply(reply) {
      if (reply.kind !== 'refused' || reply.code !== 'UNSUPPORTED') return listener.onReply(reply)
      listener.onReply({ ...reply, message: `this needs a higher feature level, and ${levelProblem()}` })
    },
  }
}

function tooManyInProgress(): RefusalError {
  return new RefusalError(
    'BUSY',
    'too many requests are in progress at this node; send the same request again later',
  )
}
