import {
  type Configuration,
  type Entry,
  NOBODY,
  type NodeId,
  type NodeView,
  type Output,
  type Term,
} from '../../../raft/index.js'
import type { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import type { History } from './history.js'

type DiskContents = Pick<MemoryDisk, 'start' | 'entries'>

/** How far behind a learner may be that gets a vote: what the product allows, and what may be added while it decides. */
const BEHIND_MAX = 256 + 64

/**
 * Checks decisions by the votes and disks of the voters: a leader has the votes of a majority, and what it commits is
 * on the disks of a majority; of both sets while the members change. Learners, unknown and removed nodes
 * do not count. A learner that gets a vote has the log.
 */
export class QuorumChecks {
  readonly #diskOf: (id: NodeId) => DiskContents
  readonly #hasLost: (id: NodeId) => boolean
  readonly #history: History
  readonly #votes = new Map<Term, Map<NodeId, NodeId>>()
  readonly #elected = new Set<Term>()
  /** The nodes that have or had a vote. */
  readonly #enfranchised: Set<NodeId>

  /** `diskOf`: with the earlier content, if it has lost that; `hasLost`: its votes no longer count. */
  constructor(
    founders: readonly NodeId[],
    diskOf: (id: NodeId) => DiskContents,
    hasLost: (id: NodeId) => boolean,
    history: History,
  ) {
    this.#enfranchised = new Set(founders)
    this.#diskOf = diskOf
    this.#hasLost = hasLost
    this.#history = history
  }

  stepped(view: NodeView, { write, committed, sendAfterWrite }: Output): void {
    if (write?.hardState !== undefined) this.#voted(view.id, write.hardState)
    // A step may grant a vote and continue with the next term: then the later write forbids any other vote as well.
    for (const { to, message } of sendAfterWrite) {
      if (message.kind === 'request_vote_response' && message.granted && !message.preVote)
        this.#voted(view.id, { term: message.term, vote: to })
    }
    if (view.role !== 'leader') return
    if (!this.#elected.has(view.term)) this.#checkElected(view)
    if (committed.length > 0) this.#checkCommitted(view, committed)
    for (const entry of write?.entries ?? []) this.#checkEnfranchised(view, entry)
  }

  #voted(id: NodeId, { term, vote }: { readonly term: Term; readonly vote: NodeId }): void {
    if (vote === NOBODY || this.#hasLost(id)) return
    const votes = this.#votes.get(term) ?? new Map<NodeId, NodeId>()
    this.#votes.set(term, votes.set(id, vote))
  }

  #checkElected({ id, term, config }: NodeView): void {
    this.#elected.add(term)
    const votes = this.#votes.get(term)
    for (const voters of [config.voters, config.outgoing])
      if (!isMajority(voters, (voter) => votes?.get(voter) === id))
        this.#history.broken('election safety: a leader without the votes of a majority', {
          id,
          term,
          config,
          votes: [...(votes ?? [])],
        })
  }

  /** What a leader commits by itself, with an entry of its term. A step that commits a change may continue with the next one. */
  #checkCommitted({ id, term, config }: NodeView, committed: readonly Entry[]): void {
    const newest = committed.at(-1)!
    if (newest.term !== term) return
    this.#checkOnDisks(id, newest, config)
    for (const entry of committed) if (entry.config !== undefined) this.#checkOnDisks(id, entry, entry.config)
  }

  #checkOnDisks(leader: NodeId, entry: Entry, config: Configuration): void {
    for (const voters of [config.voters, config.outgoing])
      if (!isMajority(voters, (voter) => isOn(this.#diskOf(voter), entry)))
        this.#history.broken('P8 durability: committed without being on the disks of a majority', {
          leader,
          index: entry.index,
          config,
        })
  }

  #checkEnfranchised({ id, lastIndex }: NodeView, { config }: Entry): void {
    for (const voter of config?.voters ?? []) {
      if (this.#enfranchised.has(voter)) continue
      this.#enfranchised.add(voter)
      const { start, entries } = this.#diskOf(voter)
      const has = (start?.index ?? 0) + entries.length
      if (has === 0 || has < lastIndex - BEHIND_MAX)
        this.#history.broken('P10 availability: a vote for a node that has yet to catch up', {
          id,
          voter,
          has,
          lastIndex,
        })
    }
  }
}

/** True for the empty set. */
function isMajority(ids: readonly NodeId[], which: (id: NodeId) => boolean): boolean {
  return ids.length === 0 || ids.filter(which).length > ids.length / 2
}

/** Compacted entries were committed, and count as present. */
export function isOn({ start, entries }: DiskContents, { index, term }: Entry): boolean {
  const place = index - (start?.index ?? 0) - 1
  return place < 0 || entries[place]?.term === term
}
