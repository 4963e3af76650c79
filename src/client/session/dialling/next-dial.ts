import { backoffMs } from '../../../platform/backoff.js'

/**
 * Why a node is dialled.
 *
 * - `unattached`: no node is attached.
 * - `silence`: the attached node does not reply.
 * - `refusal`: it cannot serve a request now.
 * - `leaderless`: it has known no leader for too long, so it may be cut off from its cluster.
 * - `leader`: another node leads.
 */
export type DialReason = 'unattached' | 'silence' | 'refusal' | 'leaderless' | 'leader'

export interface DialSituation {
  /** Undefined if no node is attached. */
  readonly attached: { readonly nodeId: number; readonly forMs: number } | undefined
  /** The leader that the attached node knows, or 0. */
  readonly leaderId: number
  /** The leader that was tried last, until it sends a welcome. */
  readonly triedLeader: number
  /** The session was welcomed among many, and has made no request since. Only requests are faster at the leader. */
  readonly isResting: boolean
  /** How many attempts have failed since a stream was steady. */
  readonly failures: number
  /** How often the session has moved to a leader. */
  readonly moves: number
}

export interface PlannedDial {
  readonly reason: DialReason
  readonly afterMs: number
  /** The counts from which the next plan goes on. */
  readonly failures: number
  readonly moves: number
}

const RETRY_FIRST_MS = 20
const RETRY_MAX_MS = 500
const MOVE_FIRST_MS = 50
const MOVE_MAX_MS = 10_000
/** How long a node may know no leader before another node is tried. An election takes less. */
const LEADERLESS_MS = 1_000

/**
 * Chooses the next attempt that no caller has asked for, or returns undefined to stay.
 *
 * Moves can't go in circles: a leader that could not be reached is not tried again until another one is named, and each move waits longer
 * than the one before it, until the stream has lasted ten seconds.
 */
export function nextDial(situation: DialSituation, random: () => number): PlannedDial | undefined {
  const { attached, leaderId, triedLeader, isResting, failures, moves } = situation
  if (attached === undefined) {
    const afterMs = backoffMs(failures, RETRY_FIRST_MS, RETRY_MAX_MS, random)
    return { reason: 'unattached', afterMs, failures: failures + 1, moves }
  }
  if (leaderId === attached.nodeId) return undefined
  if (leaderId === 0) return { reason: 'leaderless', afterMs: LEADERLESS_MS, failures, moves }
  if (leaderId === triedLeader || isResting) return undefined
  const recentMoves = attached.forMs >= MOVE_MAX_MS ? 0 : moves
  const afterMs = backoffMs(recentMoves, MOVE_FIRST_MS, MOVE_MAX_MS, random)
  return { reason: 'leader', afterMs, failures, moves: recentMoves }
}
