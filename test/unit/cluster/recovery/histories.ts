import type { LogIndex, NodeId, Term } from '../../../../raft/index.js'

/** One node. Its log begins with entry 1, although its disk may begin later. */
export interface NodeLog {
  readonly id: NodeId
  term: Term
  /** The term of each entry, from index 1 on. */
  log: Term[]
  /** The newest checkpoint. The disk may still have entries before it. */
  checkpoint: LogIndex
  /** Entries up to here have been removed. */
  cutAt: LogIndex
  /** Truncated entries, which the disk may still have somewhere. */
  readonly truncated: Map<
    string,
    { readonly index: LogIndex; readonly term: Term; readonly previousTerm: Term }
  >
}

/** One step of a history: four random numbers. */
export type HistoryStep = readonly [kind: number, who: number, whom: number, amount: number]

/**
 * A naive model of a Raft cluster: whole logs, no messages. It makes histories with several leaders, entries that were never
 * committed, truncations, checkpoints and snapshots.
 */
export class History {
  readonly nodes: readonly NodeLog[]
  /** Terms of the committed entries. */
  committed: readonly Term[] = []
  /** In which term each of them was committed. Nodes in earlier terms can't know it. */
  readonly #committedIn: Term[] = []
  readonly #leaders = new Map<Term, NodeLog>()

  constructor(count: number) {
    this.nodes = Array.from({ length: count }, (_, k) => ({
      id: k + 1,
      term: 0,
      log: [],
      checkpoint: 0,
      cutAt: 0,
      truncated: new Map(),
    }))
  }

  step([kind, who, whom, amount]: HistoryStep): void {
    const node = this.#node(who)
    switch (kind % 10) {
      case 0:
        return this.#elect(node, whom)
      case 1:
      case 2:
        if (this.#leads(node)) for (let k = 0; k <= amount % 3; k++) node.log.push(node.term)
        return
      case 8:
        return this.#checkpoint(node, amount)
      case 9:
        node.cutAt = Math.max(node.cutAt, Math.min(node.checkpoint, amount))
        return
      default:
        if (this.#leads(node)) this.#replicate(node, this.#node(whom), amount)
    }
  }

  isMajority(nodes: readonly unknown[]): boolean {
    return nodes.length > this.nodes.length / 2
  }

  #node(k: number): NodeLog {
    return this.nodes[k % this.nodes.length]!
  }

  #leads(node: NodeLog): boolean {
    return this.#leaders.get(node.term) === node
  }

  /** The nodes whose bits are set vote, unless their logs are more up to date. */
  #elect(candidate: NodeLog, bits: number): void {
    const voters = this.nodes.filter(({ id }) => id === candidate.id || ((bits >> id) & 1) === 1)
    const term = Math.max(...voters.map((node) => node.term)) + 1
    if (this.#leaders.has(term)) return
    const votes = voters.filter((node) => isUpToDate(candidate.log, node.log))
    if (!this.isMajority(votes)) return
    for (const node of voters) node.term = term
    this.#leaders.set(term, candidate)
    candidate.log.push(term)
  }

  #replicate(leader: NodeLog, follower: NodeLog, amount: number): void {
    if (follower === leader || follower.term > leader.term) return
    follower.term = leader.term
    let same = 0
    while (same < follower.log.length && follower.log[same] === leader.log[same]) same++
    if (same < leader.cutAt) {
      // The leader no longer has the entries that are needed, and sends its checkpoint.
      follower.log = leader.log.slice(0, leader.checkpoint)
      follower.checkpoint = leader.checkpoint
      follower.cutAt = leader.checkpoint
    } else {
      const sent = leader.log.slice(0, Math.min(leader.log.length, same + 1 + (amount % 4)))
      if (sent.length > same) this.#append(follower, sent, same)
    }
    this.#commit(leader)
  }

  #append(follower: NodeLog, log: Term[], same: number): void {
    for (const [k, term] of follower.log.entries()) {
      if (k < same) continue
      const previousTerm = follower.log[k - 1] ?? 0
      follower.truncated.set(`${k + 1}/${term}`, { index: k + 1, term, previousTerm })
    }
    follower.log = log
  }

  /** Only entries of the leader's own term count (figure 8). */
  #commit(leader: NodeLog): void {
    for (let index = leader.log.length; index > this.committed.length; index--) {
      if (leader.log[index - 1] !== leader.term) return
      const have = this.nodes.filter(({ log }) => log[index - 1] === leader.term)
      if (!this.isMajority(have)) continue
      this.committed = leader.log.slice(0, index)
      while (this.#committedIn.length < index) this.#committedIn.push(leader.term)
      return
    }
  }

  #checkpoint(node: NodeLog, amount: number): void {
    let applied = 0
    while (node.log[applied] === this.committed[applied] && node.term >= this.#committedIn[applied]!)
      applied++
    node.checkpoint = Math.max(node.checkpoint, Math.min(applied, amount))
  }
}

/** §3.6.1: whether a log is at least as up to date as another. */
export function isUpToDate(log: readonly Term[], other: readonly Term[]): boolean {
  const [term, otherTerm] = [log.at(-1) ?? 0, other.at(-1) ?? 0]
  return term > otherTerm || (term === otherTerm && log.length >= other.length)
}
