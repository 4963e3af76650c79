import type { Message, NodeId } from '../../../raft/index.js'
import { incarnationOf } from '../../platform/member-id.js'
import type { Replica } from '../../replica/replica.js'
import type { Hello } from '../transport/index.js'

/**
 * What a node knows of its cluster while its log is empty. Without the permission of `lockkeeper init` it has no members either, and
 * waits: it takes the log from any leader, but helps to elect none that would found a cluster. So a founding needs `init`, or a
 * restored backup, on a majority.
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

  /** Whether a node of a founded cluster with this name has answered. */
  get clusterExists(): boolean {
    return this.#clusterExists
  }

  /** The founding id of that cluster, as long as this node waits for it; otherwise 0. */
  get awaitedFoundingId(): number {
    return this.isWaiting ? this.#foundingId : 0
  }

  /** `foundingId` is 0 if the node has not said it. */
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
   * Whether Raft may see this message. A candidate may have connected before the founding. If its log has grown since, it has had
   * a leader, whom a majority with the permission has elected.
   */
  admits(from: NodeId, message: Message): boolean {
    if (message.kind !== 'request_vote' || !this.isWaiting) return true
    const hello = this.#hellos.get(from)
    return hello !== undefined && (hello.foundingId !== 0 || message.lastIndex > hello.lastIndex)
  }
}
