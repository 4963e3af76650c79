/** Assigns commands to lanes: the sub-queues that `Proposals` serves in round-robin order. */
import type { KeepAliveSessions, KeyStep, SessionAndKey, Swap } from '../../machine/commands/command.js'
import { SEEN } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'

/**
 * The lanes of commands without a valid session. Requests with a wrong key or session id share one lane, so
 * that made-up ids cannot crowd out real sessions. That lane can be flooded, so opening a session uses
 * another.
 */
export const SHARED_LANE = { unknownSession: 0, administrative: -1, opening: -2 } as const
/** A swap with more steps, or longer values, does not overtake other requests. */
const URGENT_SWAP = { stepsMax: 8, valueLengthMax: 256 } as const

/** Each session has its own lane, so its requests keep their order (P3). */
export function laneOfSession({ session, key }: SessionAndKey, { sessions }: ReadonlyMachine): number {
  return sessions.get(session)?.key === key ? session : SHARED_LANE.unknownSession
}

export function laneOfRenewals(command: KeepAliveSessions, { sessions }: ReadonlyMachine): number {
  const known = command.sessions.find(({ session, key }) => sessions.get(session)?.key === key)
  return known?.session ?? SHARED_LANE.unknownSession
}

/**
 * Returns the group of a lane in the `RenewalQueue`: the sessions of one user whose TTLs lie between the same
 * powers of two. So a session does not wait behind other users' sessions, or behind much longer TTLs.
 */
export function groupOf(lane: number, { sessions }: ReadonlyMachine): string {
  const session = lane > 0 ? sessions.get(lane) : undefined
  if (session === undefined) return String(lane)
  return `${Math.floor(Math.log2(session.ttlMs))} ${session.principal.name}`
}

export function onlyRenewsKeys({ steps }: Swap): boolean {
  return steps.length <= URGENT_SWAP.stepsMax && steps.every(onlyExtends)
}

/** True if the step only compares, or renews an existing key by a put with a TTL. */
function onlyExtends({ action, seen, ttlMs, value = '' }: KeyStep): boolean {
  if (action === 'compare') return true
  return (
    action === 'put' && seen > SEEN.taken && ttlMs !== undefined && value.length <= URGENT_SWAP.valueLengthMax
  )
}
