/** The names that fields had in format 0. Programs that use them keep working: each value is there under both names. */
import type {
  ClaimState,
  GetStatusResponse,
  NameIntervention,
  NameState,
  NameUsage,
  SessionState,
  StoredResult,
  Topology,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'

export interface DeprecatedExpiry {
  /** @deprecated Use `remainingMs`. */
  readonly expiresInMs: number
}

export const DEPRECATED_PERMITS = 'seats'
/** In the environment of a command that runs with permits. */
export const DEPRECATED_PERMITS_VARIABLE = 'LOCKKEEPER_SEATS'

export interface DeprecatedPermits {
  /** @deprecated Use `permitNumbers`. */
  readonly seats: readonly number[]
}

export interface DeprecatedReleaseOptions {
  /** @deprecated Use `cooldownMs`. */
  readonly restMs?: number
}

/** `cooldownMs` counts if both are given. */
export function toCurrentReleaseOptions(
  options: { readonly cooldownMs?: number } & DeprecatedReleaseOptions,
): { readonly cooldownMs?: number } {
  if (typeof options !== 'object' || options === null || !('restMs' in options)) return options
  const { restMs, ...others } = options
  return { ...others, cooldownMs: options.cooldownMs ?? restMs ?? 0 }
}

export interface DeprecatedClaimFields extends DeprecatedPermits {
  /** @deprecated Use `sessionId`. */
  readonly session: number
  /** @deprecated Use `elapsedMs`. */
  readonly sinceMs: number
  /** @deprecated Use `holdCount`. */
  readonly holds: number
}

export function deprecatedOfClaim(claim: ClaimState): DeprecatedClaimFields {
  const { sessionId: session, elapsedMs: sinceMs, permitNumbers: seats, holdCount: holds } = claim
  return { session, sinceMs, seats, holds }
}

export interface DeprecatedInterventionFields {
  /** @deprecated Use `sessionId`. */
  readonly session: number
}

export function deprecatedOfIntervention({ sessionId }: NameIntervention): DeprecatedInterventionFields {
  return { session: sessionId }
}

export interface DeprecatedNameFields {
  /** @deprecated Use `holderCount`. */
  readonly holding: number
  /** @deprecated Use `waiterCount`. */
  readonly waiting: number
  /** @deprecated Use `memberCount`. */
  readonly joined: number
  /** @deprecated Use `cooldownLeftMs`. */
  readonly restMs: number
  /** @deprecated Use `storedResult` and `storedResultLeftMs`. */
  readonly kept: (StoredResult & { readonly leftMs: number }) | undefined
  readonly usage:
    | (NameUsage & {
        /** @deprecated Use `releases`. */
        readonly leaves: number
      })
    | undefined
}

export function deprecatedOfName(state: NameState): DeprecatedNameFields {
  const { holderCount: holding, waiterCount: waiting, memberCount: joined, storedResult, usage } = state
  return {
    holding,
    waiting,
    joined,
    restMs: state.cooldownLeftMs,
    kept: storedResult && { ...storedResult, leftMs: state.storedResultLeftMs },
    usage: usage && { ...usage, leaves: usage.releases },
  }
}

/** A session, as `sessions()` lists it. */
export interface ListedSession extends SessionState {
  /** @deprecated Use `ageMs`. */
  readonly openMs: number
  /** @deprecated Use `heldCount`. */
  readonly holding: number
  /** @deprecated Use `waitingCount`. */
  readonly waiting: number
}

export function toListedSession(session: SessionState): ListedSession {
  return { ...session, openMs: session.ageMs, holding: session.heldCount, waiting: session.waitingCount }
}

/** The members of the cluster and its leader, as one node knows them. */
export interface TopologyInfo extends Topology {
  /** @deprecated Use `leaderId`. */
  readonly leader: number
}

export function withDeprecatedLeader<Known extends { readonly leaderId: number }>(
  known: Known,
): Known & { readonly leader: number } {
  return { ...known, leader: known.leaderId }
}

export interface DeprecatedNodeFields {
  /** @deprecated Use `sessionCount`. */
  readonly sessions: number
  /** @deprecated Use `nameCount`. */
  readonly names: number
  readonly topology: TopologyInfo | undefined
}

export function deprecatedOfNode({
  sessionCount,
  nameCount,
  topology,
}: GetStatusResponse): DeprecatedNodeFields {
  return { sessions: sessionCount, names: nameCount, topology: topology && withDeprecatedLeader(topology) }
}
