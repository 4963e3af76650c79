import { RAFT_DEFAULTS } from '../../../raft/index.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { PROPOSAL_LIMITS, type ProposalLimits } from '../../../src/replica/proposals/proposals.js'
import type { NodeTuning } from '../../../src/testing/simulated/create-node.js'
import type { Weather } from '../../../src/testing/simulated/paths.js'
import type { WildNetwork } from '../../../src/testing/simulated/peer-link.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { SyncMs } from './site.js'

/** The cluster, clients and surroundings of a seed, without faults. */
export interface Scenario {
  readonly nodes: number
  readonly clients: number
  /** Programs that use unary calls instead of our client. */
  readonly callers: number
  /** Programs that take keys, as the adapters of other protocols do. */
  readonly keyClients: number
  /** Clients of etcd, each with the logic of its adapter. */
  readonly etcdClients: number
  /** For one more client, which has far more requests in progress than the others. */
  readonly floodWorkers: number
  /** Programs that use all operations, by streams of their own. */
  readonly participants: number
  /** Programs that watch a name. */
  readonly observers: number
  /** Operators, each of which changes the members independently. */
  readonly operators: number
  /** Between two changes of one operator, on average, in ms. */
  readonly changePauseMs: number
  readonly names: readonly string[]
  readonly workload: Workload
  readonly weather: Weather
  readonly wild: WildNetwork | undefined
  /** See `ProcessOptions`. */
  readonly busyness: number
  readonly syncMs: SyncMs
  readonly tuning: NodeTuning
  /** The part of the faults for which the cluster stays at an old feature level: see `Upgrade`. */
  readonly oldLevelShare: number
  readonly oldLevel: number
  readonly hasPriorities: boolean
  /** The cluster time at which the log begins. */
  readonly firstAt: number
}

interface Workload {
  /** How long a lock is usually held, and the pause between two, in ms. */
  readonly holdMs: number
  readonly pauseMs: number
  /** For each client. */
  readonly workers: number
}

/** So small that a few clients fill them, or the real ones. */
const SMALL_LIMITS: ProposalLimits = { ...PROPOSAL_LIMITS, heldBytesMax: 64 * 1024, windowBytes: 1024 }

/** Many clients at once fill more than half of it; what is left when they have ended takes far less. */
const SMALL_HEAP_BYTES = 120_000

/** A cluster that has run for this long has a time that no longer fits into 32 bits. */
const FIFTY_DAYS_MS = 2 ** 32

const NAMES = ['alpha', 'beta', 'gamma', 'delta']
/** A good disk, a spinning one, a shared one. */
const DISKS: readonly SyncMs[] = [
  { min: 0.1, max: 3 },
  { min: 0.1, max: 3 },
  { min: 1, max: 20 },
  { min: 5, max: 60 },
]

/** With the small ones, a few claims take several entries. */
const WORK_BUDGETS = [1, 1, 2, 4, LIMITS.workMax, LIMITS.workMax]

/** `company` decides on the other programs, and `machine` on the budget, the level and the keys; neither influences what the clients do. */
export function drawScenario(random: Random, company: Random, machine: Random): Scenario {
  const scenario = {
    nodes: random.pick([1, 3, 3, 3, 3, 5]),
    clients: random.integer(2, 5),
    callers: random.integer(0, 2),
    operators: random.pick([0, 0, 1, 1, 2]),
    changePauseMs: random.pick([200, 1_000, 3_000]),
    names: NAMES.slice(0, random.integer(1, NAMES.length)),
    workload: {
      holdMs: random.pick([5, 50, 300, 1_500]),
      pauseMs: random.pick([5, 50, 300]),
      workers: random.integer(1, 4),
    },
    weather: { latencyMs: random.pick([0.3, 1, 5]), slowShare: random.pick([0, 0.01, 0.05]) },
    wild: random.chance(0.4) ? { lost: random.pick([0, 0.02]), doubled: 0.02, belated: 0.002 } : undefined,
    busyness: random.pick([0, 0.001, 0.02]),
    syncMs: random.pick(DISKS),
    tuning: drawTuning(random),
    participants: company.pick([0, 1, 1, 2]),
    observers: company.integer(0, 2),
    floodWorkers: company.pick([0, 0, 0, 30]),
  }
  const drawnLimits = company.pick([SMALL_LIMITS, PROPOSAL_LIMITS])
  const proposalLimits = isReplicationSlow(scenario) ? SMALL_LIMITS : drawnLimits
  const heapBytes = company.pick([SMALL_HEAP_BYTES, Number.MAX_SAFE_INTEGER])
  const workMax = machine.pick(WORK_BUDGETS)
  const oldLevelShare = machine.chance(0.45) ? machine.between(0.1, 0.7) : 0
  const keyClients = machine.pick([0, 1, 2])
  return {
    ...scenario,
    oldLevelShare,
    keyClients,
    etcdClients: machine.pick([0, 3]),
    hasPriorities: machine.chance(0.25),
    firstAt: machine.chance(0.25) ? FIFTY_DAYS_MS - machine.integer(1, 5_000) : 0,
    oldLevel: machine.pick([1, 8]),
    tuning: { ...scenario.tuning, proposalLimits, heapBytes, workMax },
  }
}

/**
 * On a server, all proposals in progress fit into what may be in flight to a follower. If they need a slow sync for each entry
 * instead, an expiry waits behind them for longer than P7 allows.
 */
function isReplicationSlow({
  tuning,
  syncMs,
}: {
  tuning: Pick<NodeTuning, 'raft'>
  syncMs: SyncMs
}): boolean {
  return tuning.raft.inflightBytesMax < PROPOSAL_LIMITS.windowBytes && syncMs.max >= 20
}

/** Usual timing, or unusual; limits so small that they are reached, or the real ones. */
function drawTuning(random: Random): Omit<NodeTuning, 'proposalLimits' | 'heapBytes'> {
  const tickMs = random.pick([5, 10, 20])
  const heartbeatTicks = random.integer(2, 6)
  const electionTicks = Math.max(3 * heartbeatTicks, Math.ceil(random.between(150, 600) / tickMs))
  const appendBytesMax = random.pick([200, 2_000, RAFT_DEFAULTS.appendBytesMax])
  const inflightBytesMax = random.chance(0.5) ? appendBytesMax : RAFT_DEFAULTS.inflightBytesMax
  const pendingReadsMax = random.pick([2, RAFT_DEFAULTS.pendingReadsMax])
  const checkpointBytes = random.pick([50, 100, 200, 1_000])
  // Only commands count: a turn takes no time here.
  const commands = random.pick([1, 1, 3, 10, 2_048])
  const disconnectTicks = random.pick([1, RAFT_DEFAULTS.disconnectTicks])
  return {
    tickMs,
    raft: {
      heartbeatTicks,
      repeatTicks: Math.ceil(0.6 * heartbeatTicks),
      electionTicks,
      disconnectTicks,
      appendBytesMax,
      inflightBytesMax,
      pendingReadsMax,
    },
    checkpointBytes,
    applyBudget: { ms: 10, commands, backlogBytes: checkpointBytes },
  }
}
