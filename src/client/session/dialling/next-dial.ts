import { backoffMs } from '../../../platform/backoff.js'

/**
 * Why a node is dialled.
 *
 * - `unattached`: no node is attached.
 * - `silence`: the attached node does not reply.
 * - `refusal`: the attached node cannot serve a request now.
 * - `leaderless`: the attached node has known no leader for too long, so it may be partitioned.
 * - `leader`: another node leads.
 */
export type DialReason = 'unattached' | 'silence' | 'refusal' | 'leaderless' | 'leader'

export interface DialSituation {
  readonly attached: { readonly nodeId: number; readonly forMs: number } | undefined
  readonly leaderId: number
  /**
   * The leader that the session last tried to move to. It is reset to 0 once the session attaches there, or
   * no leader is known.
   */
  readonly triedLeader: number
  /**
   * True if the session attached while hellos were queued, and has made no request since. It then postpones
   * its move to the leader.
   */
  readonly isResting: boolean
  readonly failures: number
  readonly moves: number
}

export interface PlannedDial {
  readonly reason: DialReason
  readonly afterMs: number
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
 * Plans the dialer's next attempt, or returns undefined to stay with the attached node.
 *
 * Two rules prevent endless moves. An unreachable leader is not tried again until the leader changes, and the
 * delay between moves grows until a stream has lasted ten seconds.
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
