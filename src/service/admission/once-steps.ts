/**
 * Recognises the steps of work that is done once, as clients of every release take them: see docs/reference/writing-a-client.md. A node that
 * is short of room refuses to begin such work, and lets it end. Work that is not recorded would run again, or leave its key unknown.
 */
import type { Acquire, Command, Release, SessionId } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { KEY_SUFFIXES, RETAKE_PRIORITY, SETTLEMENT_FINGERPRINT } from '../../protocol/once-keys.js'
import { isNew } from '../../replica/command-traits/growth.js'

/** Whether it asks for a key that no caller has yet, in order to store a result for it. */
export function takesNewKey(request: Command, machine: ReadonlyMachine): boolean {
  if (request.op !== 'acquire') return false
  const { fingerprint } = request.options
  if (fingerprint === undefined || fingerprint === SETTLEMENT_FINGERPRINT) return false
  if (retakesKey(request) || isLookUp(request) || !isNew(request, machine)) return false
  const { queues } = machine.claims
  const key = request.names[0]!
  return queues.get(key) === undefined && queues.get(key + KEY_SUFFIXES.running) === undefined
}

/** Whether work that has begun needs it to be recorded. */
export function finishesWork(request: Command, machine: ReadonlyMachine): boolean {
  if (request.op === 'release') return recordsOutcome(request, machine)
  return request.op === 'acquire' && (retakesKey(request) || takesMark(request, machine))
}

/** Whether it stores the result of the work, or leaves its mark in cooldown. */
function recordsOutcome(
  { session, token, successor, result }: Release,
  { claims }: ReadonlyMachine,
): boolean {
  const claim = claims.withToken(token)
  if (claim?.session !== session || successor > 0) return false
  return result === undefined ? keyOfMark(claim.names) !== undefined : claim.options.fingerprint !== undefined
}

function retakesKey({ options }: Acquire): boolean {
  return options.fingerprint !== undefined && options.priority === RETAKE_PRIORITY
}

/** A caller that is going to work gives data, even if it does not wait. */
function isLookUp({ waitMs, data, options }: Acquire): boolean {
  return waitMs === 0 && data === '' && options.lockDelayMs === 0
}

/** Work that an operator has allowed to run again holds the settled name in place of the key. */
function takesMark({ session, names, waitMs }: Acquire, machine: ReadonlyMachine): boolean {
  const key = waitMs === 0 ? keyOfMark(names) : undefined
  if (key === undefined) return false
  return holdsKey(session, key, machine) || holdsKey(session, key + KEY_SUFFIXES.settled, machine)
}

/** A mark may have a description as its second name. */
function keyOfMark(names: readonly string[]): string | undefined {
  const mark = names[0]!
  return names.length <= 2 && mark.endsWith(KEY_SUFFIXES.running)
    ? mark.slice(0, -KEY_SUFFIXES.running.length)
    : undefined
}

function holdsKey(session: SessionId, key: string, { claims }: ReadonlyMachine): boolean {
  const holder = claims.queues.get(key)?.granted.first?.claim
  return holder?.session === session && holder.options.fingerprint !== undefined
}
