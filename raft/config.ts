import { assert } from './assert.js'
import { isNodeId } from './membership.js'
import type { NodeId } from './types.js'

/** With ticks of 10 ms, the defaults mean a heartbeat every 100 ms and election timeouts of 600 to 1,200 ms. */
export interface RaftConfig {
  readonly id: NodeId
  readonly heartbeatTicks: number
  /** Requests for votes and signs of life are repeated this often, or with each heartbeat interval if that is shorter. */
  readonly repeatTicks: number
  /** The minimum election timeout. A random part of the same length is added to it. */
  readonly electionTicks: number
  /** After the connection to the leader broke, a pre-vote begins within this time, chosen at random. */
  readonly disconnectTicks: number
  /** Bytes of entries sent to a follower and not acknowledged. */
  readonly inflightBytesMax: number
  /** Bytes of entries in one append. A larger entry is sent alone. */
  readonly appendBytesMax: number
  /** Reads that wait for confirmation. Further reads are refused. */
  readonly pendingReadsMax: number
  /** While no entry has the members, a leader's no-op repeats them. Then a first member, too, may start with `NO_MEMBERS`. */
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

/** Throws an `InvariantError` that names the violated rule. */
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
