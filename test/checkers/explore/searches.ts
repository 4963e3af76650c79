import type { NodeId } from '../../../raft/index.js'

export interface SearchBounds {
  readonly ids: readonly NodeId[]
  /** The first voters. Any other nodes wait to be added. */
  readonly voters: readonly NodeId[]
  /** States count as one if they differ only in the ids of these nodes. No change of members may name them. */
  readonly interchangeable: readonly NodeId[]
  /** Commands that prepare the first state. `1>2` delivers the newest packet on that link. */
  readonly start: readonly string[]
  /** The last term. */
  readonly terms: number
  /** Messages and snapshots in flight in the whole cluster. They arrive in any order, or never. */
  readonly inFlight: number
  /** A packet may arrive any number of times. */
  readonly repeats: boolean
  /** Writes in progress on each node. With 0, a write is on disk at once. */
  readonly pendingWrites: number
  /** How often each command may occur in a story, up to 15. Ticks and timeouts are unlimited unless they are named. */
  readonly budgets: Readonly<Record<string, number>>
  /** What `reconfigure` may ask for: the voters, and after a space the learners. */
  readonly targets: readonly string[]
  /** Time passes in single ticks, and all timers are part of the state. Otherwise a heartbeat or a timeout may come at any moment. */
  readonly hasClocks: boolean
}

export function electionTicksOf({ hasClocks }: SearchBounds): number {
  return hasClocks ? 3 : 10
}

const roundTrips = (from: NodeId, to: NodeId, count: number): string[] =>
  Array(count)
    .fill([`${from}>${to}`, `${to}>${from}`])
    .flat()
const elect = (id: NodeId, voter: NodeId): string[] => [`time_out ${id}`, ...roundTrips(id, voter, 2)]

const NEW: SearchBounds = {
  ids: [1, 2, 3],
  voters: [1, 2, 3],
  interchangeable: [1, 2, 3],
  start: [],
  terms: 2,
  inFlight: 1,
  repeats: false,
  pendingWrites: 0,
  budgets: {},
  targets: [],
  hasClocks: false,
}
/** Node 1 leads in term 1, and all nodes have committed its first entry. */
const LED: SearchBounds = {
  ...NEW,
  interchangeable: [2, 3],
  start: [...elect(1, 2), ...roundTrips(1, 2, 1), ...roundTrips(1, 3, 1), '1>2', '1>3'],
}
/** Node 1 has led in term 1 and node 3 leads in term 2. Each has an entry that no other node has. */
const DIVERGED: SearchBounds = {
  ...NEW,
  interchangeable: [],
  terms: 3,
  start: [...elect(1, 2), 'time_out 3', ...roundTrips(3, 2, 1), ...elect(3, 2)],
}
/** Node 3 needs an entry that the leader has compacted. */
const BEHIND: SearchBounds = {
  ...NEW,
  interchangeable: [],
  start: [...elect(1, 2), ...roundTrips(1, 2, 1), 'compact 1'],
}
/** Node 1 leads two voters, and has just proposed the empty node 3 as a learner. */
const GROWING: SearchBounds = {
  ...NEW,
  voters: [1, 2],
  interchangeable: [],
  start: [...elect(1, 2), ...roundTrips(1, 2, 1), '1>2', 'reconfigure 1 1,2 3'],
}
/** Node 1 has committed its own removal, and asks another node to take over at its next tick. */
const LEAVING: SearchBounds = {
  ...LED,
  interchangeable: [],
  start: [
    ...LED.start,
    'reconfigure 1 2,3 1',
    ...[1, 2].flatMap(() => [...roundTrips(1, 2, 1), ...roundTrips(1, 3, 1)]),
  ],
}
const CHANGING: SearchBounds = { ...LED, interchangeable: [], budgets: { reconfigure: 1 } }

export const DEFAULT_SEARCHES: Readonly<Record<string, SearchBounds>> = {
  'first-election': { ...NEW, terms: 1, inFlight: 2, budgets: { restart: 1 } },
  'two-terms': { ...NEW, budgets: { propose: 1 } },
  'figure-8': DIVERGED,
  'repeats-and-reordering': { ...LED, inFlight: 2, repeats: true },
  'pending-writes': { ...LED, terms: 1, pendingWrites: 2, budgets: { propose: 2, restart: 1 } },
  'pending-votes': { ...LED, pendingWrites: 1, budgets: { restart: 1 } },
  reads: { ...LED, budgets: { read: 2 } },
  snapshots: { ...BEHIND, budgets: { compact: 1 } },
  transfer: { ...LED, budgets: { transfer: 1, propose: 1 } },
  'joint-consensus': { ...CHANGING, targets: ['1', '2,3 1'] },
  'third-voter': { ...GROWING, targets: ['1,2,3'], budgets: { reconfigure: 1 } },
  'timers-during-writes': {
    ...LED,
    hasClocks: true,
    pendingWrites: 2,
    budgets: { tick: 3, disconnect: 2, propose: 1, restart: 1 },
  },
  'slow-disks': { ...LED, hasClocks: true, pendingWrites: 1, budgets: { tick: 5, propose: 1 } },
  'takeover-during-a-write': {
    ...LEAVING,
    pendingWrites: 2,
    budgets: { propose: 1, time_out: 0, restart: 1 },
  },
  'early-requests': { ...NEW, terms: 1, pendingWrites: 2, budgets: { restart: 1 } },
  clocks: { ...LED, hasClocks: true, budgets: { tick: 5, transfer: 1, disconnect: 1 } },
}

export const LARGE_SEARCHES: Readonly<Record<string, SearchBounds>> = {
  ...Object.fromEntries(
    ['figure-8', 'snapshots', 'joint-consensus', 'transfer'].map((name) => [
      `${name}-2`,
      { ...DEFAULT_SEARCHES[name]!, inFlight: 2 },
    ]),
  ),
  'pending-truncation': { ...DIVERGED, terms: 2, pendingWrites: 2, budgets: { propose: 1, restart: 1 } },
  'two-changes': {
    ...BEHIND,
    terms: 1,
    targets: ['1,2', '1,2,3'],
    budgets: { reconfigure: 2, transfer: 1, disconnect: 1 },
  },
  'reads-during-writes': {
    ...LED,
    hasClocks: true,
    pendingWrites: 2,
    budgets: { tick: 2, propose: 1, read: 1, disconnect: 1 },
  },
  'stalled-disks': {
    ...LED,
    terms: 1,
    hasClocks: true,
    pendingWrites: 1,
    budgets: { tick: 5, propose: 1, read: 1 },
  },
}
