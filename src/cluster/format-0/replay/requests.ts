/** Performs the requests of sessions as format 0 did, once for each slot and seq. */
import type { CommandReply } from '../../../machine/commands/command.js'
import { FOUND, type OldFields, refused } from '../records.js'
import { ATTRIBUTES_MAX, acquire, DATA_LENGTH_MAX, RANK_FIRST } from './acquire.js'
import type { OldLifecycle } from './lifecycle.js'
import { OPCODE } from './opcodes.js'
import type { OldClaim, OldState } from './state.js'

const RELEASED: CommandReply = { kind: 'released' }
const DONE: CommandReply = { kind: 'done', count: 1 }

/** The session of the command must be open. */
export function performRequest(lifecycle: OldLifecycle, command: OldFields): void {
  const [opcode, session, , slot, seq] = command
  const known = lifecycle.state.sessions.get(session)!.slots.get(slot)
  const isCancel = opcode === OPCODE.cancel
  const isNew = known === undefined || (seq > known.seq && known.reply.kind !== 'queued')
  const isUndone = isCancel && known?.seq === seq && undo(lifecycle, known!.reply)
  if (isNew || isUndone)
    lifecycle.remember({ session, slot, seq }, isCancel ? refused('CANCELLED') : dispatch(lifecycle, command))
}

function undo(lifecycle: OldLifecycle, reply: CommandReply): boolean {
  if (reply.kind !== 'queued' && reply.kind !== 'granted') return reply.kind === 'storedResult'
  const claim = lifecycle.state.claims.get(reply.claim)
  if (claim !== undefined && !holdOnceLess(lifecycle.state, claim)) lifecycle.leave(claim, 'cancelled')
  return true
}

function holdOnceLess(state: OldState, claim: OldClaim): boolean {
  if (claim.holdCount === 1) return false
  claim.holdCount--
  state.touch(claim)
  return true
}

function dispatch(lifecycle: OldLifecycle, command: OldFields): CommandReply {
  const [opcode, session, , , , token] = command
  if (opcode === OPCODE.acquire || opcode === OPCODE.acquireWithOptions) return acquire(lifecycle, command)
  if (opcode >= OPCODE.forceRelease) return intervene(lifecycle, command)
  const claim = lifecycle.state.claimsByToken.get(token)
  if (claim === undefined || claim.session !== session) return refused('NOT_HELD')
  if (opcode === OPCODE.update) return update(lifecycle, claim, command[6])
  return opcode === OPCODE.downgrade
    ? downgrade(lifecycle, claim)
    : release(lifecycle, claim, command.slice(6))
}

function release(lifecycle: OldLifecycle, claim: OldClaim, options: OldFields): CommandReply {
  const { state } = lifecycle
  const [successor = 0, cooldownMs = 0, result] = options
  if (holdOnceLess(state, claim)) return RELEASED
  if (result && claim.options.fingerprint === undefined) return refused('INVALID')
  if (result && state.dataLength + result[0].length > DATA_LENGTH_MAX) return refused('LIMIT')
  if (cooldownMs > 0 && claim.mode.kind === 'member') return refused('INVALID')
  if ((result || cooldownMs > 0) && state.attributes.size >= ATTRIBUTES_MAX) return refused('LIMIT')
  if (successor > 0 && !promote(state, state.claims.get(successor), claim)) return refused('INVALID')
  if (result) storeResult(lifecycle, claim, result)
  lifecycle.leave(claim, 'other')
  lifecycle.coolDown(claim.names, state.counters.at + cooldownMs)
  return RELEASED
}

function promote(state: OldState, successor: OldClaim | undefined, { names, mode }: OldClaim): boolean {
  if (successor === undefined || successor.token !== undefined || mode.kind !== 'exclusive') return false
  if (!successor.names.every((name) => names.includes(name))) return false
  const queues = state.queuesOf(successor)
  successor.rank = Math.max(RANK_FIRST, ...queues.map(({ waiters }) => waiters[0]!.rank + 1))
  for (const queue of queues) {
    queue.dequeue(successor)
    queue.enqueue(successor)
  }
  state.touch(successor)
  return true
}

function storeResult(lifecycle: OldLifecycle, claim: OldClaim, [data, ttlMs]: OldFields): void {
  const { state } = lifecycle
  const name = claim.names[0]!
  const work = {
    token: claim.token!,
    fingerprint: claim.options.fingerprint!,
    data,
    user: '',
    run: 0,
    description: '',
  }
  const untilAt = state.counters.at + ttlMs
  state.putAttribute({ kind: 'storedResult', id: state.counters.nextClaim++, name, untilAt, ...work })
  for (const waiter of [...state.queue(name).waiters]) lifecycle.endWait(waiter, FOUND)
}

function update(lifecycle: OldLifecycle, claim: OldClaim, data: string): CommandReply {
  const { state } = lifecycle
  if (state.dataLength + data.length > DATA_LENGTH_MAX) return refused('LIMIT')
  state.dataLength += data.length - claim.data.length
  claim.data = data
  state.touch(claim)
  lifecycle.countChange(claim)
  return DONE
}

function downgrade(lifecycle: OldLifecycle, claim: OldClaim): CommandReply {
  if (claim.mode.kind !== 'exclusive' || claim.options.fingerprint !== undefined) return refused('INVALID')
  claim.mode = { kind: 'shared' }
  lifecycle.state.touch(claim)
  lifecycle.reconsider(lifecycle.state.queuesOf(claim))
  lifecycle.countChange(claim)
  return DONE
}

/** `last` is the duration for a suspension. Otherwise it is the token of a claim, or 0 for all holders. */
function intervene(
  lifecycle: OldLifecycle,
  [opcode, session, , , , name, note, last]: OldFields,
): CommandReply {
  const { state } = lifecycle
  const queue = state.queue(name)
  if (opcode === OPCODE.suspend) {
    if (state.attributes.size >= ATTRIBUTES_MAX) return refused('LIMIT')
    const untilAt = last === null ? undefined : state.counters.at + last
    state.putAttribute({ kind: 'suspension', id: state.counters.nextClaim++, name, untilAt, note, by: '' })
    lifecycle.logIntervention({ kind: 'suspend', name, token: 0, session, note })
    return { kind: 'done', count: queue.holders.size }
  }
  if (opcode === OPCODE.resume) {
    if (queue.suspension === undefined) return refused('NOT_HELD')
    state.removeAttribute(queue.suspension)
    lifecycle.reconsider([queue])
    lifecycle.logIntervention({ kind: 'resume', name, token: 0, session, note })
    return DONE
  }
  const named = state.claimsByToken.get(last)
  const claims = named?.names.includes(name) ? [named] : [...(last === 0 ? queue.holders : [])]
  for (const claim of opcode === OPCODE.forceRelease ? claims : []) {
    lifecycle.logIntervention({ kind: 'forceRelease', name, token: claim.token!, session, note })
    lifecycle.evict(claim, note)
  }
  return claims.length === 0 ? refused('NOT_HELD') : { kind: 'done', count: claims.length }
}
