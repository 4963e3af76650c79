import type { LogIndex, NodeId } from '../../../raft/index.js'

/** Forwards an operator's request to the leader: see `leader-requests.ts`. It may be lost. */
export interface MemberRequestItem {
  readonly kind: 'member_request'
  readonly number: number
  readonly request: MemberRequest
}

/** The reply to the `MemberRequestItem` with the same number. It may be lost. */
export interface MemberReplyItem {
  readonly kind: 'member_reply'
  readonly number: number
  readonly reply: MemberReply
}

/** An operation of `MembershipService`, with its arguments. */
export type MemberRequest =
  | { readonly op: 'list' }
  | ({ readonly op: 'add' } & AddressedMember)
  | ({ readonly op: 'update' } & AddressedMember)
  | { readonly op: 'promote'; readonly id: NodeId }
  | { readonly op: 'remove'; readonly id: NodeId }
  | { readonly op: 'transfer'; readonly id: NodeId }

export type MemberReply =
  | ({ readonly kind: 'listed' } & MemberList)
  | { readonly kind: 'changed' }
  | { readonly kind: 'transferred'; readonly leader: NodeId }
  | { readonly kind: 'refused'; readonly code: ChangeCode; readonly message: string }

/** These codes mean the same as in `RefusalCode` of lockkeeper.proto. */
export const CHANGE_CODES = ['NOT_LEADER', 'NO_LEADER', 'BUSY', 'INVALID', 'LIMIT', 'NOT_READY'] as const
export type ChangeCode = (typeof CHANGE_CODES)[number]

export interface MemberList {
  readonly leader: NodeId
  readonly lastIndex: LogIndex
  readonly members: readonly MemberProgress[]
  /** True while a change of members is in progress, so that no other can begin. */
  readonly changing: boolean
}

export interface MemberProgress extends AddressedMember {
  readonly isVoter: boolean
  readonly match: LogIndex
  readonly connected: boolean
}

/** A member with its 'host:port' addresses for peers and for clients. */
interface AddressedMember {
  readonly id: NodeId
  readonly peer: string
  readonly client: string
}
