/**
 * The cluster's state as this client shows it: the protocol's messages, with strings in place of enum values.
 */

import {
  ClaimMode,
  type ClaimState,
  type GetStatusResponse,
  InterventionKind,
  type NameIntervention,
  type NameState,
  NodeRole,
  ResourceKind,
  type ResourceReserve,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'

const MODES = {
  [ClaimMode.UNSPECIFIED]: 'unknown',
  [ClaimMode.EXCLUSIVE]: 'exclusive',
  [ClaimMode.SHARED]: 'shared',
  [ClaimMode.PERMITS]: 'permits',
  [ClaimMode.MEMBER]: 'member',
  [ClaimMode.ONCE]: 'once',
  [ClaimMode.WORK]: 'once',
  [ClaimMode.SCHEDULE]: 'exclusive',
} as const

const INTERVENTIONS = {
  [InterventionKind.UNSPECIFIED]: 'unknown',
  [InterventionKind.STEAL]: 'steal',
  [InterventionKind.FORCE_RELEASE]: 'forceRelease',
  [InterventionKind.SUSPEND]: 'suspend',
  [InterventionKind.RESUME]: 'resume',
  [InterventionKind.SETTLE]: 'settle',
} as const

const ROLES = {
  [NodeRole.UNSPECIFIED]: 'unknown',
  [NodeRole.FOLLOWER]: 'follower',
  [NodeRole.CANDIDATE]: 'candidate',
  [NodeRole.LEADER]: 'leader',
  [NodeRole.LEARNER]: 'learner',
} as const

const RESOURCES = {
  [ResourceKind.UNSPECIFIED]: 'unknown',
  [ResourceKind.DISK]: 'disk',
  [ResourceKind.MEMORY]: 'memory',
} as const

/** One claim on a name. */
export interface ClaimInfo extends Omit<ClaimState, 'mode'> {
  /**
   * The claim's mode. Here and in other fields, `unknown` stands for a value that this client is too old to
   * know.
   */
  readonly mode: (typeof MODES)[ClaimMode]
}

/** An intervention of an operator or another client on the name. */
export interface InterventionInfo extends Omit<NameIntervention, 'kind'> {
  readonly kind: (typeof INTERVENTIONS)[InterventionKind]
}

/** The state of a name. */
export interface NameInfo extends Omit<NameState, 'holders' | 'waiters' | 'members' | 'interventions'> {
  readonly holders: readonly ClaimInfo[]
  readonly waiters: readonly ClaimInfo[]
  readonly members: readonly ClaimInfo[]
  readonly interventions: readonly InterventionInfo[]
}

/** The disk space or memory that a node must have free to accept anything new. */
export interface ReserveInfo extends Omit<ResourceReserve, 'resource'> {
  readonly resource: (typeof RESOURCES)[ResourceKind]
}

/** What a node knows of itself and of the cluster. */
export interface NodeInfo extends Omit<GetStatusResponse, 'role' | 'reserves'> {
  readonly role: (typeof ROLES)[NodeRole]
  readonly reserves: readonly ReserveInfo[]
}

export function toClaimInfo(claim: ClaimState): ClaimInfo {
  return { ...claim, mode: MODES[claim.mode] ?? 'unknown' }
}

export function toNameInfo(state: NameState): NameInfo {
  return {
    ...state,
    holders: state.holders.map(toClaimInfo),
    waiters: state.waiters.map(toClaimInfo),
    members: state.members.map(toClaimInfo),
    interventions: state.interventions.map((intervention) => ({
      ...intervention,
      kind: INTERVENTIONS[intervention.kind] ?? 'unknown',
    })),
  }
}

export function toNodeInfo(status: GetStatusResponse): NodeInfo {
  return {
    ...status,
    role: ROLES[status.role] ?? 'unknown',
    reserves: status.reserves.map((reserve) => ({
      ...reserve,
      resource: RESOURCES[reserve.resource] ?? 'unknown',
    })),
  }
}
