/** Replays an acquire of format 0. The order of the checks determines the reply. */
import type { CommandReply, Mode } from '../../../machine/commands/command.js'
import { FOUND, NO_OLD_OPTIONS, type OldFields, refused, toOptions } from '../records.js'
import { closesDeadlock } from './deadlock.js'
import { grantOf, type OldLifecycle } from './lifecycle.js'
import type { OldClaim, OldState } from './state.js'

/** The rank of upgrades, and the lowest rank of a successor. It is above all priorities. */
export const RANK_FIRST = 256
export const ATTRIBUTES_MAX = 1_000_000
export const DATA_LENGTH_MAX = 64 * 1024 * 1024
const CLAIMS_MAX = { cluster: 2_000_000, session: 131_072, name: 131_072 } as const

export function acquire(lifecycle: OldLifecycle, command: OldFields): CommandReply {
  const { state } = lifecycle
  const claim = claimOf(command, state.counters.at)
  const { upgradeToken, reentrant, steal } = claim.options
  const early =
    checkRoom(state, claim) ??
    findResult(state, claim) ??
    (upgradeToken > 0 ? checkUpgrade(state, claim) : undefined) ??
    (reentrant ? holdAgain(lifecycle, claim) : undefined) ??
    (steal ? evictHolders(lifecycle, claim) : undefined)
  if (early !== undefined) return early
  claim.id = state.counters.nextClaim++
  state.addClaim(claim)
  const isGrantable = lifecycle.isGrantable(claim)
  const isTooLate = !isGrantable && claim.waitLimit?.at === state.counters.at
  if (isTooLate || (!steal && closesDeadlock(lifecycle, claim))) {
    lifecycle.retract(claim)
    return refused(isTooLate ? 'TIMEOUT' : 'DEADLOCK')
  }
  if (isGrantable) return lifecycle.grant(claim)
  lifecycle.countChange(claim)
  return { kind: 'queued', claim: claim.id }
}

function claimOf(
  [, session, , slot, seq, names, mode, waitMs, label, terms]: OldFields,
  at: number,
): OldClaim {
  const options = terms ? toOptions(terms.slice(1)) : NO_OLD_OPTIONS
  const rank = options.upgradeToken > 0 ? RANK_FIRST : options.priority
  return {
    kind: 'claim',
    ...{ id: 0, session, slot, seq, names, label, options, holdCount: 1, since: at },
    mode: toMode(Array.isArray(mode) ? mode : [mode]),
    data: terms?.[0] ?? '',
    rank: options.steal ? Number.MAX_SAFE_INTEGER : rank,
    waitLimit: waitMs === null ? undefined : { at: at + waitMs },
    token: undefined,
    permitNumbers: undefined,
    keyed: undefined,
    work: undefined,
    hasBegun: false,
    offer: undefined,
    isRun: false,
  }
}

function toMode([number, permits, capacity]: OldFields): Mode {
  if (number === 3) return { kind: 'permits', permits, capacity }
  if (number === 4) return { kind: 'member' }
  return { kind: number === 2 ? 'shared' : 'exclusive' }
}

function checkRoom(state: OldState, claim: OldClaim): CommandReply | undefined {
  const { lockDelayMs, minHoldMs } = claim.options
  const isFull =
    (lockDelayMs + minHoldMs > 0 && state.attributes.size >= ATTRIBUTES_MAX) ||
    state.sessionOf(claim).claims.size >= CLAIMS_MAX.session ||
    state.dataLength + claim.data.length > DATA_LENGTH_MAX ||
    state.claims.size >= CLAIMS_MAX.cluster
  if (isFull) return refused('LIMIT')
  for (const { holders, waiters, members, firstHolder } of state.queuesOf(claim)) {
    if (holders.size + waiters.length + members >= CLAIMS_MAX.name) return refused('LIMIT')
    const known = firstHolder ?? waiters[0]
    if (claim.mode.kind !== 'member' && known !== undefined && useOf(known) !== useOf(claim))
      return refused('CONFLICT')
  }
  return undefined
}

/**
 * Returns what all claims on a name must agree on: the capacity of a semaphore, or the fingerprint of a
 * `once`.
 */
function useOf({ mode, options }: OldClaim): number | string | undefined {
  return mode.kind === 'permits' ? mode.capacity : options.fingerprint
}

function findResult(state: OldState, claim: OldClaim): CommandReply | undefined {
  const result = state.queuesOf(claim).find(({ storedResult }) => storedResult !== undefined)?.storedResult
  if (result === undefined || claim.mode.kind === 'member') return undefined
  return result.fingerprint === claim.options.fingerprint ? FOUND : refused('CONFLICT')
}

function checkUpgrade(state: OldState, { session, names, options }: OldClaim): CommandReply | undefined {
  const base = state.claimsByToken.get(options.upgradeToken)
  if (base?.session !== session || base.mode.kind !== 'shared' || base.holdCount > 1)
    return refused('INVALID')
  if (base.names.length !== names.length || !names.every((name) => base.names.includes(name)))
    return refused('INVALID')
  const isBehind = state.queuesOf(base).some(({ waiters }) => (waiters[0]?.rank ?? 0) >= RANK_FIRST)
  return isBehind ? refused('DEADLOCK') : undefined
}

function holdAgain(
  lifecycle: OldLifecycle,
  { session, names, mode, options }: OldClaim,
): CommandReply | undefined {
  for (const held of lifecycle.state.queue(names[0]!).holders) {
    const isOwn = held.session === session && held.options.owner === options.owner
    const isEnough = held.mode.kind === mode.kind || held.mode.kind === 'exclusive'
    if (!isOwn || !isEnough || !names.every((name) => held.names.includes(name))) continue
    if (lifecycle.upgradeOf(held) !== undefined) continue
    held.holdCount++
    lifecycle.state.touch(held)
    return grantOf(held)
  }
  return undefined
}

function evictHolders(lifecycle: OldLifecycle, claim: OldClaim): CommandReply | undefined {
  const { state } = lifecycle
  const { session, names, label } = claim
  if (state.queuesOf(claim).some(({ suspension }) => suspension !== undefined)) return refused('CONFLICT')
  const note = label === '' ? `stolen by session ${session}` : `stolen by session ${session}, ${label}`
  for (const name of names) {
    const queue = state.queue(name)
    for (const holder of [...queue.holders]) {
      lifecycle.logIntervention({ kind: 'steal', name, token: holder.token!, session, note })
      lifecycle.evict(holder, note)
    }
    if (queue.cooldown !== undefined) state.removeAttribute(queue.cooldown)
  }
  return undefined
}
