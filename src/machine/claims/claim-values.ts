import type { ClaimId, Mode, SessionId, Token } from '../commands/command.js'
import type { Claim } from '../names/queues.js'

/** A claim as it was at one moment. */
export interface ClaimValues {
  readonly id: ClaimId
  readonly session: SessionId
  readonly label: string
  readonly names: readonly string[]
  readonly mode: Mode
  /** For work that is done once. */
  readonly isOnce: boolean
  readonly data: string
  /** '' unless it is a queue key. */
  readonly queueKey: string
  readonly owner: string
  readonly traceParent: string
  readonly priority: number
  /** How many times its owner holds it. */
  readonly holdCount: number
  readonly permitNumbers: readonly number[]
  /** Undefined while it waits. */
  readonly token: Token | undefined
  /** Cluster clock: waits, or is held, since then. */
  readonly since: number
}

const NO_PERMITS: readonly number[] = []

export function valuesOf(claim: Claim): ClaimValues {
  const { id, session, label, names, mode, options, data, holdCount, permitNumbers, token, since } = claim
  return {
    id,
    session,
    label,
    names,
    mode,
    isOnce: options.fingerprint !== undefined,
    data,
    queueKey: claim.keyed?.key ?? '',
    owner: options.owner,
    traceParent: options.traceParent,
    priority: options.priority,
    holdCount,
    permitNumbers: permitNumbers ?? NO_PERMITS,
    token,
    since,
  }
}
