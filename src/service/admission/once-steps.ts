/**
 * A node that is short of memory or disk space refuses to begin a `once`. It lets a running one finish,
 * because that work's outcome would otherwise become unknown.
 */
import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { isNew, takesNeedlessSlot } from '../../replica/command-traits/growth.js'
import type { Reserves } from '../reserves/reserves.js'

/** True if the request begins a `once` on a key that is not in use, and so will store a new result. */
export function takesNewKey(request: Command, machine: ReadonlyMachine): boolean {
  if (request.op !== 'acquire' || request.options.fingerprint === undefined) return false
  return isNew(request, machine) && machine.claims.queues.get(request.names[0]!) === undefined
}

/** True if the request continues a `once` that has already begun, or records its outcome. */
export function finishesWork(request: Command, machine: ReadonlyMachine): boolean {
  const { claims } = machine
  if (request.op === 'release') {
    const claim = claims.withToken(request.token)
    return (
      claim?.session === request.session && claim.options.fingerprint !== undefined && request.successor === 0
    )
  }
  if (request.op === 'finish')
    return runOf(request.name, machine) === request.run || !takesNeedlessSlot(request, machine)
  if (request.op !== 'acquire' || request.work === undefined) return false
  const holder = claims.queues.get(request.names[0]!)?.granted.first?.claim
  return holder?.session === request.session && holder.work?.run === request.work.run
}

/**
 * While memory is low, makes the command record the work as done but drop its result, so that results never
 * crowd out locks.
 */
export function withinMemory(command: Command, reserves: Reserves, machine: ReadonlyMachine): Command {
  if (command.op !== 'finish' && command.op !== 'release') return command
  if (command.result === undefined || !machine.rules.sharesResultRoom) return command
  const isShort = (reserves.resultShortage ?? reserves.nearShortage) !== undefined
  return isShort ? { ...command, dropsResult: true } : command
}

function runOf(key: string, { claims }: ReadonlyMachine): number | undefined {
  const queue = claims.queues.get(key)
  return (queue?.granted.first?.claim.work ?? queue?.storedResult)?.run
}
