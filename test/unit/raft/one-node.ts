import {
  type AppendEntries,
  type AppendEntriesResponse,
  type Configuration,
  type Entry,
  type Input,
  type Message,
  type NodeId,
  RAFT_DEFAULTS,
  type RaftConfig,
  RaftNode,
} from '../../../raft/index.js'

export interface NodeOptions {
  readonly voters?: readonly NodeId[]
  readonly term?: number
  readonly vote?: NodeId
  /** The terms of the entries on disk, from index 1 on. */
  readonly log?: readonly number[]
  readonly settings?: Partial<RaftConfig>
}

/** Node 1 of 3, after a restart. It campaigns after 10 ticks and sends heartbeats every 2 ticks, without randomness. */
export function nodeOne({
  voters = [1, 2, 3],
  term = 0,
  vote = 0,
  log = [],
  settings = {},
}: NodeOptions = {}): RaftNode {
  const timing = {
    ...RAFT_DEFAULTS,
    id: 1,
    heartbeatTicks: 2,
    electionTicks: 10,
    disconnectTicks: 3,
    ...settings,
  }
  const entries = log.map((entryTerm, i) => entry(i + 1, entryTerm))
  const start = { index: 0, term: 0, config: votersOnly(...voters) }
  return new RaftNode(timing, { hardState: { term, vote }, start, entries, appliedIndex: 0 }, () => 0)
}

/** Node 1 as the leader of the term after `term`. Its no-op is on its own disk only. */
export function leaderOne(options: NodeOptions = {}): RaftNode {
  const node = nodeOne(options)
  const term = (options.term ?? 0) + 1
  node.step(ticks(10))
  const voters = (options.voters ?? [1, 2, 3]).slice(1)
  node.step(
    voters.map((from) =>
      received(from, { kind: 'request_vote_response', term, preVote: true, granted: true }),
    ),
  )
  node.step([{ kind: 'written', write: 1 }])
  const { write } = node.step(
    voters.map((from) =>
      received(from, { kind: 'request_vote_response', term, preVote: false, granted: true }),
    ),
  )
  node.step([{ kind: 'written', write: write!.id }])
  return node
}

export function votersOnly(...voters: readonly NodeId[]): Configuration {
  return { voters, outgoing: [], learners: [] }
}

export function entry(index: number, term: number, ...payload: number[]): Entry {
  return { index, term, payload: Uint8Array.from(payload) }
}

export function received(from: NodeId, message: Message): Input {
  return { kind: 'message', from, message }
}

export function ticks(count: number): Input[] {
  return Array.from({ length: count }, () => ({ kind: 'tick' }))
}

export function accepted(index: number, term = 1, round = 0): Message {
  return { kind: 'append_entries_response', term, accepted: true, index, hintIndex: 0, hintTerm: 0, round }
}

/** The response to an append that did not match, in term 1. */
export function refused(index: number, hintIndex: number, hintTerm: number): AppendEntriesResponse {
  const hint = { index, hintIndex, hintTerm }
  return { kind: 'append_entries_response', term: 1, accepted: false, ...hint, round: 0 }
}

export function append(
  term: number,
  prevIndex: number,
  prevTerm: number,
  entries: Entry[] = [],
  commit = 0,
  round = 0,
): AppendEntries {
  return { kind: 'append_entries', term, prevIndex, prevTerm, entries, commit, round }
}
