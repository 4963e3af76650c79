import { assert } from './assert.js'
import { isNodeId } from './membership.js'
import type { NodeId } from './types.js'

/**
 * With ticks of 10 ms, the defaults mean a heartbeat every 100 ms and election timeouts of 600 to 1,200 ms.
 */
export interface RaftConfig {
  readonly id: NodeId
  readonly heartbeatTicks: number
  /**
   * The interval at which candidates repeat vote requests, and followers with slow disks send signs of life.
   * It is capped at `heartbeatTicks`.
   */
  readonly repeatTicks: number
  /** The minimum election timeout. Each timeout is chosen at random, up to twice this value. */
  readonly electionTicks: number
  /**
   * A follower that loses the connection to its leader begins a pre-vote after a random delay of at most this
   * many ticks.
   */
  readonly disconnectTicks: number
  /** The limit on unacknowledged bytes of entries for each follower. */
  readonly inflightBytesMax: number
  /** The limit on the bytes of entries in one append. A larger entry is sent alone. */
  readonly appendBytesMax: number
  /** The limit on reads that wait for confirmation. Further reads are refused. */
  readonly pendingReadsMax: number
  /**
   * If true, a leader's no-op lists the members unless an earlier entry does. A founding member can then
   * start with `NO_MEMBERS`, like a joining node.
   */
  readonly logsFirstMembers?: boolean
}

export const RAFT_DEFAULTS = {
  heartbeatTicks: 10,
  repeatTicks: 6,
  electionTicks: 60,
  disconnectTicks: 10,
  inflightBytesMax: 8 * 1024 * 1024,
  appendBytesMax: 1024 * 1024,
  pendingReadsMax: 65_536,
} as const satisfies Partial<RaftConfig>

export function repeatInterval({ repeatTicks, heartbeatTicks }: RaftConfig): number {
  return Math.min(repeatTicks, heartbeatTicks)
}

export function checkConfig(config: RaftConfig): void {
  const { id, heartbeatTicks, electionTicks, disconnectTicks, inflightBytesMax, appendBytesMax } = config
  assert(isNodeId(id), 'a node id is a positive integer', { id })
  assert(heartbeatTicks >= 1, 'heartbeatTicks is at least 1', { heartbeatTicks })
  assert(electionTicks > 2 * heartbeatTicks, 'electionTicks is more than twice heartbeatTicks', {
    electionTicks,
    heartbeatTicks,
  })
  assert(config.repeatTicks >= 1, 'repeatTicks is at least 1', { repeatTicks: config.repeatTicks })
  assert(disconnectTicks >= 1, 'disconnectTicks is at least 1', { disconnectTicks })
  assert(appendBytesMax >= 1, 'appendBytesMax is at least 1', { appendBytesMax })
  assert(inflightBytesMax >= appendBytesMax, 'inflightBytesMax is at least appendBytesMax', {
    inflightBytesMax,
    appendBytesMax,
  })
}
