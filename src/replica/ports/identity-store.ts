import type { NodeId } from '../../../raft/index.js'

/** What a node must remember across restarts about itself and its peers, in addition to its log. */
export interface IdentityStore {
  readonly facts: IdentityFacts
  /** Updates `facts` at once, and resolves when the new value is on disk. */
  save(facts: IdentityFacts): Promise<void>
  /** Resolves when all saves so far have ended. Only the caller of `save` learns of a failure. */
  flush(): Promise<void>
}

export interface IdentityFacts {
  /** The disk that `fenceReports` and `wasMember` are about. */
  readonly disk: number
  /**
   * The peers' reports that this node has lost data, at most one from each. While there is any, the node
   * takes no part in Raft.
   */
  readonly fenceReports: readonly FenceReport[]
  /** True if this node has been a member of a committed configuration. */
  readonly wasMember: boolean
  /** Which disk each peer was on when it first connected. */
  readonly peerDisks: readonly { readonly member: NodeId; readonly disk: number }[]
  /** The founding id of the cluster; 0 if it is not known. */
  readonly foundingId: number
  /**
   * The other nodes that this node knows. It can rejoin through them even if its configuration file omits
   * them.
   */
  readonly contacts?: readonly Contact[]
  /**
   * The ids with which the node last started on an empty log. `lockkeeper restore` reads them here, because
   * it cannot open the log of a running node.
   */
  readonly waitedAs?: { readonly clusterId: string; readonly nodeId: number }
}

/** Another node, with its number and its 'host:port' addresses for peers and for clients. */
export interface Contact {
  readonly id: number
  readonly peer: string
  readonly client: string
}

/** How a member has lost acknowledged data: its disk was replaced, or reset to an earlier copy. */
export type FenceReason = 'other_disk' | 'earlier_copy'

export interface FenceReport {
  readonly node: number
  readonly fenceReason: FenceReason
  readonly reason: string
}
