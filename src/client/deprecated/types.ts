/** The names that types had in format 0. */

export type {
  /** @deprecated Use `TopologyMember`. */
  TopologyMember as Member,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
export type {
  /** @deprecated Use `BackgroundRenewerOwner`. */
  BackgroundRenewerOwner as StandInOwner,
  /** @deprecated Use `BackgroundRenewerThread`. */
  BackgroundRenewerThread as StandInThread,
} from '../ports.js'
export type {
  /** @deprecated Use `LeaderEvent`. */
  LeaderEvent as LeaderSeen,
} from '../primitives/elections/election.js'
export type {
  /** @deprecated Use `GroupEvent`. */
  GroupEvent as MembersSeen,
  /** @deprecated Use `MemberEvent`. */
  MemberEvent as MemberChange,
  /** @deprecated Use `MembersEvent`. */
  MembersEvent as AllMembersSeen,
} from '../primitives/groups/group.js'
export type {
  /** @deprecated Use `ClaimInfo`. */
  ClaimInfo as Claim,
  /** @deprecated Use `InterventionInfo`. */
  InterventionInfo as Intervention,
  /** @deprecated Use `NameInfo`. */
  NameInfo as NameState,
  /** @deprecated Use `NodeInfo`. */
  NodeInfo as GetStatusResponse,
} from '../reading/info.js'
export type {
  /** @deprecated Use `ClaimList`. */
  ClaimList as Line,
} from '../reading/reads.js'
export type {
  /** @deprecated Use `Subscriber`. */
  Subscriber as Follower,
} from '../reading/subscribe.js'
export type {
  /** @deprecated Use `ChangeEvent`. */
  ChangeEvent as ChangeSeen,
  /** @deprecated Use `StateEvent`. */
  StateEvent as StateSeen,
  /** @deprecated Use `WatchEvent`. */
  WatchEvent as Sighting,
} from '../reading/watch.js'
export type {
  /** @deprecated Use `Heartbeat`. */
  Heartbeat as SignOfLife,
  /** @deprecated Use `RenewalConfig`. */
  RenewalConfig as Duty,
} from '../renewal/renewal-config.js'
