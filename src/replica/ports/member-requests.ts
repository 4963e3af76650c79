import type { LogIndex, NodeId } from '../../../raft/index.js'

/** The request of an operator on its way to the leader: see `leader-requests.ts`. May be lost. */
export interface MemberRequestItem {
  readonly kind: 'member_request'
  readonly number: number
  readonly request: MemberRequest
}

/** The reply to the request with this number. May be lost. */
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

/** As in `RefusalCode` of lockkeeper.proto. */
export const CHANGE_CODES = ['NOT_LEADER', 'NO_LEADER', 'BUSY', 'INVALID', 'LIMIT', 'NOT_READY'] as const
export type ChangeCode = (typeof CHANGE_CODES)[number]

export interface MemberList {
  readonly leader: NodeId
  readonly lastIndex: LogIndex
  readonly members: readonly MemberProgress[]
  /** A change is in progress: no other can begin. */
  readonly changing: boolean
}

export interface MemberProgress extends AddressedMember {
  readonly isVoter: boolean
  readonly match: LogIndex
  readonly connected: boolean
}

/** With 'host:port' for the other nodes, and for clients. */
interface AddressedMember {
  readonly id: NodeId
  readonly peer: string
  readonly client: string
}
