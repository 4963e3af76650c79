/** The names that fields had in format 0. Programs that use them keep working: each value is there under both names. */
import type {
  ClaimState,
  GetStatusResponse,
  NameIntervention,
  NameState,
  NameUsage,
  SessionState,
  Topology,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'

/**
 * The type of each such field. The field is optional, so that a mock need not have it. With any other type, a program that
 * reads it would then have to check for `undefined`.
 */
// biome-ignore lint/suspicious/noExplicitAny: see above
type Alias = any

export interface DeprecatedExpiry {
  /** @deprecated Use `remainingMs`. */
  readonly expiresInMs?: Alias
}

export const DEPRECATED_PERMITS = 'seats'
/** In the environment of a command that runs with permits. */
export const DEPRECATED_PERMITS_VARIABLE = 'LOCKKEEPER_SEATS'

export interface DeprecatedPermits {
  /** @deprecated Use `permitNumbers`. */
  readonly seats?: Alias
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
  readonly session?: Alias
  /** @deprecated Use `elapsedMs`. */
  readonly sinceMs?: Alias
  /** @deprecated Use `holdCount`. */
  readonly holds?: Alias
}

export function deprecatedOfClaim(claim: ClaimState): DeprecatedClaimFields {
  const { sessionId: session, elapsedMs: sinceMs, permitNumbers: seats, holdCount: holds } = claim
  return { session, sinceMs, seats, holds }
}

export interface DeprecatedInterventionFields {
  /** @deprecated Use `sessionId`. */
  readonly session?: Alias
}

export function deprecatedOfIntervention({ sessionId }: NameIntervention): DeprecatedInterventionFields {
  return { session: sessionId }
}

export interface DeprecatedNameFields {
  /** @deprecated Use `holderCount`. */
  readonly holding?: Alias
  /** @deprecated Use `waiterCount`. */
  readonly waiting?: Alias
  /** @deprecated Use `memberCount`. */
  readonly joined?: Alias
  /** @deprecated Use `cooldownLeftMs`. */
  readonly restMs?: Alias
  /** @deprecated Use `storedResult` and `storedResultLeftMs`. */
  readonly kept?: Alias
  readonly usage:
    | (NameUsage & {
        /** @deprecated Use `releases`. */
        readonly leaves?: Alias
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
  readonly openMs?: Alias
  /** @deprecated Use `heldCount`. */
  readonly holding?: Alias
  /** @deprecated Use `waitingCount`. */
  readonly waiting?: Alias
}

export function toListedSession(session: SessionState): ListedSession {
  return { ...session, openMs: session.ageMs, holding: session.heldCount, waiting: session.waitingCount }
}

/** The members of the cluster and its leader, as one node knows them. */
export interface TopologyInfo extends Topology {
  /** @deprecated Use `leaderId`. */
  readonly leader?: Alias
}

export function withDeprecatedLeader<Known extends { readonly leaderId: number }>(
  known: Known,
): Known & { readonly leader: number } {
  return { ...known, leader: known.leaderId }
}

export interface DeprecatedNodeFields {
  /** @deprecated Use `sessionCount`. */
  readonly sessions?: Alias
  /** @deprecated Use `nameCount`. */
  readonly names?: Alias
  readonly topology: TopologyInfo | undefined
}

export function deprecatedOfNode({
  sessionCount,
  nameCount,
  topology,
}: Pick<GetStatusResponse, 'sessionCount' | 'nameCount' | 'topology'>): DeprecatedNodeFields {
  return { sessions: sessionCount, names: nameCount, topology: topology && withDeprecatedLeader(topology) }
}
