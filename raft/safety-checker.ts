import { assert } from './assert.js'
import type { NodeView } from './invariants.js'
import type { Output } from './io.js'
import { isVoter } from './membership.js'
import type { Configuration, Entry, LogIndex, NodeId, Term } from './types.js'

/**
 * Checks the four safety properties of figure 3.2 that concern more than one node, and the rules for changing
 * members (§4). It remembers a cluster's whole history, across crashes and compactions. Pass it every output
 * of every node.
 */
export class SafetyChecker {
  readonly #leaders = new Map<Term, NodeId>()
  /** Every entry seen, with the term of its predecessor, by index and then by term. */
  readonly #entries: Map<Term, { readonly entry: Entry; readonly prevTerm: Term }>[] = []
  readonly #committed: Entry[] = []
  /**
   * For each committed entry, the earliest term in which a leader committed it (§3.6.2). That may be later
   * than the entry's own term.
   */
  readonly #commitTerms: Term[] = []
  readonly #committedTerms = new Set<Term>()
  /** The start of each node's log when it was last observed. */
  readonly #starts = new Map<NodeId, LogIndex>()

  /** All entries that any node has committed, from index 1 on. */
  get committed(): readonly Entry[] {
    return this.#committed
  }

  observe(node: NodeView, output: Output): void {
    for (const entry of output.write?.entries ?? []) this.#checkMatching(node, entry)
    for (const entry of output.committed) {
      this.#checkMatching(node, entry)
      this.#checkCommitted(node, entry, output.committed.at(-1)!.term)
    }
    this.#checkStart(node)
    if (node.role !== 'leader') return
    this.#checkLeader(node)
    for (const entry of output.write?.entries ?? []) this.#checkChange(node, entry)
  }

  /** Log matching: an index and a term identify one entry, and by induction all entries before it. */
  #checkMatching(node: NodeView, entry: Entry): void {
    const prev = entry.index - 1
    if (prev < node.start.index) return
    const prevTerm = prev === node.start.index ? node.start.term : node.entryAt(prev)!.term
    let terms = this.#entries[entry.index]
    if (terms === undefined) this.#entries[entry.index] = terms = new Map()
    const known = terms.get(entry.term)
    if (known === undefined) terms.set(entry.term, { entry, prevTerm })
    else
      assert(isSame(known.entry, entry) && known.prevTerm === prevTerm, 'log matching', {
        id: node.id,
        ...entry,
      })
  }

  /** State machine safety: no two nodes commit different entries at the same index. */
  #checkCommitted(node: NodeView, entry: Entry, commitTerm: Term): void {
    const { id } = node
    assert(entry.index <= this.#committed.length + 1, 'entries are committed without a gap', { id, entry })
    if (entry.index > this.#committed.length) this.#committed.push(entry)
    // With late acknowledgements, the leader of an earlier term may commit the entry again. Only a leader may
    // lower the recorded term, because a follower may see only part of a commit.
    const first = this.#commitTerms[entry.index - 1] ?? commitTerm
    const isOwn = node.role === 'leader' && node.term === commitTerm
    this.#commitTerms[entry.index - 1] = isOwn ? Math.min(first, commitTerm) : first
    this.#committedTerms.add(entry.term)
    const known = this.#committed[entry.index - 1]!
    assert(isSame(known, entry), 'state machine safety', { id, known, entry })
  }

  /** Checks that the log starts at a committed entry, with the members that were in force there. */
  #checkStart({ id, start }: NodeView): void {
    if (this.#starts.get(id) === start.index) return
    this.#starts.set(id, start.index)
    const compacted = this.#committed.slice(0, start.index)
    assert(compacted.length === start.index, 'only committed entries are compacted', { id, start })
    assert((compacted.at(-1)?.term ?? 0) === start.term, 'the start of a log is a committed entry', {
      id,
      start,
    })
    const config = compacted.filter((entry) => entry.config !== undefined).at(-1)?.config
    assert(
      config === undefined || isSameConfiguration(config, start.config),
      'the start of a log has the members in force there',
      {
        id,
        start,
        config,
      },
    )
  }

  /**
   * Checks the rules of §4.1: one change at a time, only after an entry of the leader's term is committed,
   * and with overlapping majorities.
   */
  #checkChange(node: NodeView, { index, term, config }: Entry): void {
    if (config === undefined) return
    let prev = index - 1
    while (prev > node.start.index && node.entryAt(prev)!.config === undefined) prev--
    const before = prev > node.start.index ? node.entryAt(prev)!.config! : node.start.config
    // The first no-op may list the founding members, which is not a change.
    if (prev === 0 && isSameConfiguration(before, config)) return
    const figures = { id: node.id, index, config }
    assert(
      this.#committedTerms.has(term),
      'no change of members before an entry of the term is committed',
      figures,
    )
    assert(prev <= this.#committed.length, 'one change of members at a time', { ...figures, prev })
    assert(majoritiesOverlap(before, config), 'the majorities before and after a change overlap', {
      ...figures,
      before,
    })
  }

  /** Checks election safety and, for a new leader, leader completeness. */
  #checkLeader(node: NodeView): void {
    const { id, term } = node
    const known = this.#leaders.get(term)
    assert(known === undefined || known === id, 'election safety', { term, leaders: [known, id] })
    if (known === id) return
    this.#leaders.set(term, id)
    const mayVote = isVoter(node.config, id) || node.configIndex > node.commitIndex
    assert(mayVote, 'a leader is a voter, or is being removed', { id, term, config: node.config })
    for (const entry of this.#committed) {
      // With late votes, a node can win its term after the leader of a later term has committed entries. The
      // winner need not have those entries.
      if (this.#commitTerms[entry.index - 1]! > term) return
      if (entry.index <= node.start.index) continue
      const own = node.entryAt(entry.index)
      assert(own !== undefined && isSame(own, entry), 'leader completeness', {
        id,
        term,
        missing: entry.index,
      })
    }
  }
}

function isSame(a: Entry, b: Entry): boolean {
  if (a === b) return true
  const sameBytes =
    a.payload.length === b.payload.length && a.payload.every((byte, i) => byte === b.payload[i])
  const sameMembers =
    a.config === b.config ||
    (a.config !== undefined && b.config !== undefined && isSameConfiguration(a.config, b.config))
  return a.index === b.index && a.term === b.term && sameBytes && sameMembers
}

function isSameConfiguration(a: Configuration, b: Configuration): boolean {
  return (
    isSameSet(a.voters, b.voters) && isSameSet(a.outgoing, b.outgoing) && isSameSet(a.learners, b.learners)
  )
}

/**
 * Two majorities of the same set overlap, so it is enough that both configurations share one set of voters.
 */
function majoritiesOverlap(a: Configuration, b: Configuration): boolean {
  const sets = [b.voters, b.outgoing].filter((ids) => ids.length > 0)
  return sets.some((ids) => isSameSet(ids, a.voters) || isSameSet(ids, a.outgoing))
}

function isSameSet(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id))
}
