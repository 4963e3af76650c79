import { assert } from './assert.js'
import {
  type Configuration,
  type Entry,
  type LogIndex,
  type LogStart,
  NOBODY,
  type NodeId,
  type Role,
  type Term,
} from './types.js'

/** The state of a node at one moment, for the invariant checks. Only `entryAt` reads the live log. */
export interface NodeView {
  readonly id: NodeId
  readonly role: Role
  readonly term: Term
  readonly vote: NodeId
  readonly leader: NodeId
  readonly start: LogStart
  /** The configuration in force, whether committed or not. */
  readonly config: Configuration
  readonly configIndex: LogIndex
  readonly commitIndex: LogIndex
  readonly persistedIndex: LogIndex
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  readonly entryAt: (index: LogIndex) => Entry | undefined
}

/** Checks what must hold in every state of a node. Runs after every step, also in production. */
export function checkState(node: NodeView): void {
  assert(node.start.index <= node.commitIndex, 'only committed entries are compacted', node)
  assert(node.commitIndex <= node.lastIndex, 'every committed entry is in the log', node)
  assert(node.persistedIndex <= node.lastIndex, 'every persisted entry is in the log', node)
  assert(node.lastTerm <= node.term, 'no entry is of a later term than the node', node)
  if (node.role !== 'leader') return
  assert(node.vote === node.id, 'a leader voted for itself', node)
  assert(node.leader === node.id, 'a leader knows that it leads', node)
  assert(node.lastTerm === node.term, 'a leader has an entry of its own term', node)
}

/**
 * Checks what must hold between an earlier and a later state of a node. Runs after every step, also in
 * production.
 */
export function checkTransition(before: NodeView, after: NodeView): void {
  const figures = { before, after }
  assert(after.term >= before.term, 'terms never decrease', figures)
  assert(after.commitIndex >= before.commitIndex, 'the commit index never decreases', figures)
  assert(after.start.index >= before.start.index, 'the start of the log never decreases', figures)
  if (after.term !== before.term) return
  assert(before.vote === NOBODY || after.vote === before.vote, 'one vote per term', figures)
  const twoLeaders = before.leader !== NOBODY && after.leader !== NOBODY && before.leader !== after.leader
  assert(!twoLeaders, 'one leader per term', figures)
  if (before.role !== 'leader' || after.role !== 'leader') return
  assert(after.lastIndex >= before.lastIndex, 'a leader only appends to its log', figures)
  const oneChange = after.configIndex === before.configIndex || before.configIndex <= after.commitIndex
  assert(oneChange, 'a change of members begins after the previous one is committed', figures)
}

/** Checks every entry of the log. Only tests and the simulation call this. */
export function checkLog(node: NodeView): void {
  let { term } = node.start
  for (let index = node.start.index + 1; index <= node.lastIndex; index++) {
    const entry = node.entryAt(index)
    assert(entry?.index === index, 'the log has no gap', { id: node.id, index })
    assert(entry.term >= term, 'terms never decrease along the log', { id: node.id, index })
    term = entry.term
  }
}
