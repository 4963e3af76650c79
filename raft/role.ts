import type { NodeId, Role } from './types.js'

/**
 * Why a candidate campaigns: a pre-vote (§9.6), an election (§3.4), or an election that the leader asked for
 * (§3.10).
 */
export type Campaign = 'pre_vote' | 'election' | 'transfer'

/** The role that a node takes next. Only `node.ts` changes roles, so the roles need not know each other. */
export type Transition =
  | 'stay'
  /** Become a follower in the same term, without a leader. */
  | 'follow'
  /** Become a candidate. Except for a pre-vote, this begins a new term. */
  | Campaign
  | 'lead'

export interface RoleState {
  readonly kind: Role
  /** The leader of the current term as far as this role knows, else `NOBODY`. */
  readonly leader: NodeId
  /**
   * True if a leader is known to be alive. The node then refuses to vote, except in a leadership transfer
   * (§4.2.3).
   */
  readonly hasLiveLeader: boolean
  readonly quietTicks: number
  tick(missed: number): Transition
  requestReadIndex(id: number): void
  onDisconnected(peer: NodeId): void
  /** Called once at the end of each step, to send the messages for the whole batch of inputs. */
  flush(): void
  /** Called before another role takes over: refuses the reads that can no longer be answered. */
  leave(): void
}
