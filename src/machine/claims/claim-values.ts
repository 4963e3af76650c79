import type { ClaimId, Mode, SessionId, Token } from '../commands/command.js'
import type { Claim } from '../names/queues.js'

/** An immutable copy of a claim's values. */
export interface ClaimValues {
  readonly id: ClaimId
  readonly session: SessionId
  readonly label: string
  readonly names: readonly string[]
  readonly mode: Mode
  readonly isOnce: boolean
  readonly data: string
  /** The claim's queue key (see `KeyStep`), or '' if it has none. */
  readonly queueKey: string
  readonly owner: string
  readonly traceParent: string
  readonly priority: number
  readonly holdCount: number
  readonly permitNumbers: readonly number[]
  /** Undefined while the claim waits. */
  readonly token: Token | undefined
  /** The cluster time of the grant, or of the claim's arrival while it waits. */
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
