import type { NodeId, Role } from './types.js'

/**
 * Why a candidate campaigns: a pre-vote (§9.6), an election (§3.4), or an election that the leader asked for (§3.10).
 */
export type Campaign = 'pre_vote' | 'election' | 'transfer'

/** The role that a node takes next. Only `node.ts` changes roles, so the roles need not know each other. */
export type Transition =
  | 'stay'
  /** Become a follower in the same term, without a leader. */
  | 'follow'
  /** Become a candidate. Except for a pre-vote, this begins a new term. */
  | Campaign
  /** Become the leader of the current term. */
  | 'lead'

/** What every role implements. The rest is in the classes of the roles. */
export interface RoleState {
  readonly kind: Role
  /** The leader of the current term as far as this role knows, else `NOBODY`. */
  readonly leader: NodeId
  /** A leader is known to be alive: votes for others are refused (§4.2.3). */
  readonly hasLiveLeader: boolean
  /** See `RaftNode.quietTicks`. */
  readonly quietTicks: number
  tick(missed: number): Transition
  /** Requests a read index for this node's driver (§6.4). */
  requestReadIndex(id: number): void
  /** The connection to `peer` broke. */
  onDisconnected(peer: NodeId): void
  /** Called once at the end of each step: sends what the whole batch of inputs amounts to. */
  flush(): void
  /** Called before another role takes over: refuses the reads that can no longer be answered. */
  leave(): void
}
