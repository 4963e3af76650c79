import type { Random } from '../../../../src/testing/simulated/random.js'
import type { SyncMs } from '../site.js'

/** What stays bad for a whole phase, and what is demanded meanwhile. */
export interface SlowConditions {
  /** Each voter has one item. The first is for the node that leads when the phase begins. */
  readonly machines: readonly SlowMachine[]
  /** A message between nodes takes from half of this to one and a half times as long. */
  readonly latencyMs: number
  /** This happens to the leader in the first half of the phase. */
  readonly leaderFate: LeaderFate | undefined
  /** This happens to a follower to which holders have connected. */
  readonly followerFate?: FollowerFate
  /** The voters change in this way, beginning in the first half of the phase. */
  readonly voterChange: VoterChange | undefined
  /** The holders must keep their locks with this TTL. */
  readonly ttlMs: number
  readonly newTermsMax: number
  /** This is given if the disks are too slow for new sessions. */
  readonly requestsWithinMs?: number
}

interface SlowMachine {
  readonly syncMs: SyncMs
  /** The process stops for this long, about once a second. */
  readonly pauseMs: number
}

const LEADER_FATES = ['killed', 'frozen', 'stopped', 'transferred'] as const
export type LeaderFate = (typeof LEADER_FATES)[number]

export type FollowerFate = 'killed' | 'stopped' | 'removed'

const VOTER_CHANGES = ['added', 'removed', 'rejoined'] as const
export type VoterChange = (typeof VOTER_CHANGES)[number]

export const FAST_DISK: SyncMs = { min: 0.1, max: 3 }

/** These are the rows of the table in P10. Each figure is an upper bound. */
const BOUNDS = [
  { syncMs: 2_000, latencyMs: 1, pauseMs: 0, ttlMs: 10_000, changesLeader: false },
  { syncMs: 1_500, latencyMs: 50, pauseMs: 250, ttlMs: 10_000, changesLeader: false },
  { syncMs: 800, latencyMs: 1, pauseMs: 0, ttlMs: 10_000, changesLeader: true },
  { syncMs: 3_000, latencyMs: 1, pauseMs: 0, ttlMs: 60_000, changesLeader: false },
]
/** An election may need a second and a third round. */
const TERMS_OF_AN_ELECTION = 3

export function drawConditions(random: Random): SlowConditions {
  const bounds = random.pick(BOUNDS)
  const upTo = (bound: number): number => random.pick([bound, random.between(0, bound)])
  const drawDisk = (): SyncMs => {
    const max = upTo(bounds.syncMs)
    return { min: max * random.pick([0.99, 0.1]), max }
  }
  const sharedDisk = random.chance(0.5) ? drawDisk() : undefined
  const slowShare = random.pick([0.5, 1])
  const machines = Array.from({ length: random.pick([3, 5]) }, () => ({
    syncMs: random.chance(slowShare) ? (sharedDisk ?? drawDisk()) : FAST_DISK,
    pauseMs: random.chance(0.5) ? upTo(bounds.pauseMs) : 0,
  }))
  const latencyMs = upTo(bounds.latencyMs)
  const voterChange = !bounds.changesLeader && random.chance(0.5) ? random.pick(VOTER_CHANGES) : undefined
  return {
    machines,
    latencyMs,
    leaderFate: bounds.changesLeader ? random.pick(LEADER_FATES) : undefined,
    voterChange,
    ttlMs: bounds.ttlMs,
    newTermsMax:
      handoversMax(machines, voterChange === undefined ? 0 : 1) +
      (bounds.changesLeader ? TERMS_OF_AN_ELECTION : 0),
  }
}

/** A leader may hand over if the disks of a majority can be four times as fast as its own. A change of the voters may bring a fast disk. */
function handoversMax(machines: readonly SlowMachine[], newDisks: number): number {
  const canBeOutpaced = ({ syncMs: { max } }: SlowMachine): boolean =>
    2 * (machines.filter(({ syncMs: { min } }) => 4 * min < max).length + newDisks) > machines.length
  return machines.some(canBeOutpaced) ? 1 : 0
}
