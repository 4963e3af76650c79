import type { Entry, LogIndex, NodeId, RaftNode } from '../../raft/index.js'
import { registrationsIn } from './payload.js'
import type { Replica } from './replica.js'

interface Named {
  readonly index: LogIndex
  readonly node: NodeId
  readonly disk: number
}

/**
 * Knows which disk each node has registered in this node's log. Unapplied and even uncommitted entries count,
 * because peers connect before a restarted node has applied anything.
 *
 * This errs towards refusing a peer, which then safely rejoins as a new member. Accepting a peer with an
 * emptied disk could lose the entries that it had acknowledged (fault 17).
 */
export class LoggedDisks {
  readonly #raft: Pick<RaftNode, 'view'>
  readonly #replica: Pick<Replica, 'machine' | 'appliedIndex'>
  /** The last entry that was read. While it is still in the log, no earlier entry has been replaced. */
  #readTo: Pick<Entry, 'index' | 'term'> = { index: 0, term: 0 }
  /** The registrations found in unapplied entries, oldest first. */
  #named: Named[] = []

  constructor(raft: Pick<RaftNode, 'view'>, replica: Pick<Replica, 'machine' | 'appliedIndex'>) {
    this.#raft = raft
    this.#replica = replica
  }

  /**
   * Returns the first disk that the node has registered. A `forgetMember` takes effect only once it is
   * applied.
   */
  get(node: NodeId): number | undefined {
    this.refresh()
    return this.#replica.machine.disks.all.get(node) ?? this.#named.find((each) => each.node === node)?.disk
  }

  /**
   * Reads the new entries of the log, and returns true if they register a disk. This is cheap if the log has
   * not grown.
   */
  refresh(): boolean {
    const { lastIndex, lastTerm, entryAt } = this.#raft.view()
    const { index, term } = this.#readTo
    if (index === lastIndex && term === lastTerm && this.#named.length === 0) return false
    const { appliedIndex } = this.#replica
    const isInLog = index <= appliedIndex || entryAt(index)?.term === term
    if (this.#named.length > 0)
      this.#named = isInLog ? this.#named.filter((each) => each.index > appliedIndex) : []
    const from = isInLog ? Math.max(index, appliedIndex) : appliedIndex
    const before = this.#named.length
    for (let next = from + 1; next <= lastIndex; next++) this.#read(entryAt(next)!)
    if (from < lastIndex) this.#readTo = { index: lastIndex, term: lastTerm }
    return this.#named.length > before
  }

  #read({ index, payload, config }: Entry): void {
    if (config !== undefined) return
    for (const { node, disk } of registrationsIn(payload)) this.#named.push({ index, node, disk })
  }
}
