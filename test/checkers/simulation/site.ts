import type { NodeId } from '../../../raft/index.js'
import type { DiskChange, MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { DiskLoss } from './disk-loss.js'
import type { SimulatedNode } from './node.js'

/** The state of the leader when it made an entry. */
export interface Stamp {
  readonly term: number
  readonly awakeMs: number
  readonly stops: number
}

/** How long a sync takes. */
export interface SyncMs {
  readonly min: number
  readonly max: number
}

/** An effect of a node: something is sent, a part of a snapshot is sent, or a change of its disk begins. */
export type Effect = 'send' | 'snapshot' | DiskChange

/** The node crashes in the middle of the `count`-th such effect from now on. */
export interface CrashPoint {
  readonly effect: Effect
  count: number
  /** Called after the crash. */
  readonly then: () => void
}

/** A machine: what remains when its process ends. */
export interface Site {
  readonly id: NodeId
  /** It was not one of the first members. */
  readonly joins: boolean
  /** The machine was destroyed. */
  gone: boolean
  /** For a later incarnation: whether it is to have a vote, as the one before. */
  readonly votes: boolean
  /** A later incarnation that is not a member yet. */
  isRejoining: boolean
  readonly disk: MemoryDisk
  readonly clockRate: number
  syncMs: SyncMs
  crashPoint: CrashPoint | undefined
  stopping: boolean
  /** Set when its disk was emptied, or replaced by an earlier copy. */
  loss: DiskLoss | undefined
  node: SimulatedNode | undefined
  process: Process | undefined
}
