import type { NodeId } from '../../../raft/index.js'

/** What a node must remember across restarts about itself and its peers, in addition to its log. */
export interface IdentityStore {
  readonly facts: IdentityFacts
  /** `facts` changes at once; resolves when it is on disk. */
  save(facts: IdentityFacts): Promise<void>
  /** Resolves when all saves so far have ended. Only the caller of `save` learns of a failure. */
  flush(): Promise<void>
}

export interface IdentityFacts {
  /** The disk that `fenceReports` and `wasMember` are about. */
  readonly disk: number
  /** As long as there are any, the node is fenced off. At most one for each reporting node. */
  readonly fenceReports: readonly FenceReport[]
  /** Whether a committed configuration has had this node as a member. */
  readonly wasMember: boolean
  /** Which disk each peer was on when it first connected. */
  readonly peerDisks: readonly { readonly member: NodeId; readonly disk: number }[]
  /** The founding id of the cluster; 0 if it is not known. */
  readonly foundingId: number
  /** The other nodes, as far as this one knows them: it rejoins through them, whatever its configuration file lists. */
  readonly contacts?: readonly Contact[]
  /** As whom the node has last started with an empty log. A restore next to it cannot open its log to see that. */
  readonly waitedAs?: { readonly clusterId: string; readonly nodeId: number }
}

/** Another node, by its number, with 'host:port' for peers and for clients. */
export interface Contact {
  readonly id: number
  readonly peer: string
  readonly client: string
}

/** How a member has lost acknowledged data: its disk is another one, or an earlier copy of itself. */
export type FenceReason = 'other_disk' | 'earlier_copy'

/** A peer has reported that this node has lost acknowledged data. */
export interface FenceReport {
  /** The number of the reporting node. */
  readonly node: number
  readonly fenceReason: FenceReason
  /** For people. */
  readonly reason: string
}
