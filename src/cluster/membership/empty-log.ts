import type { Message, NodeId } from '../../../raft/index.js'
import { incarnationOf } from '../../platform/member-id.js'
import type { Replica } from '../../replica/replica.js'
import type { Hello } from '../transport/index.js'

/**
 * What a node knows about its cluster while its log is empty. Unless `lockkeeper init` has run, the node
 * waits: it accepts the log of any leader, but does not vote for a candidate that would found a cluster. So a
 * majority of nodes must have run `init`, or restored a backup, to found one.
 */
export class EmptyLog {
  readonly #replica: Pick<Replica, 'status'>
  readonly #hellos = new Map<NodeId, Pick<Hello, 'foundingId' | 'lastIndex'>>()
  #foundingId = 0
  #clusterExists: boolean

  constructor(replica: Pick<Replica, 'status'>) {
    this.#replica = replica
    this.#clusterExists = incarnationOf(replica.status.id) > 0
  }

  get isEmpty(): boolean {
    return this.#replica.status.lastIndex === 0
  }

  get isWaiting(): boolean {
    return this.isEmpty && this.#replica.status.config.voters.length === 0
  }

  get clusterExists(): boolean {
    return this.#clusterExists
  }

  /** The founding id of the existing cluster that this node waits to join, or 0. */
  get awaitedFoundingId(): number {
    return this.isWaiting ? this.#foundingId : 0
  }

  /** `foundingId` is 0 if the other node did not report it. */
  onClusterFound(foundingId: number): void {
    this.#clusterExists = true
    this.#foundingId ||= foundingId
  }

  onHello({ from, foundingId, lastIndex }: Hello, isAccepted: boolean): void {
    if (!this.isEmpty) return
    if (isAccepted) this.#hellos.set(from, { foundingId, lastIndex })
    if (foundingId !== 0) this.onClusterFound(foundingId)
  }

  /**
   * True if Raft may see this message. A waiting node votes only for a candidate of a founded cluster: one
   * whose hello has a founding id, or whose log has grown since that hello.
   */
  admits(from: NodeId, message: Message): boolean {
    if (message.kind !== 'request_vote' || !this.isWaiting) return true
    const hello = this.#hellos.get(from)
    return hello !== undefined && (hello.foundingId !== 0 || message.lastIndex > hello.lastIndex)
  }
}
