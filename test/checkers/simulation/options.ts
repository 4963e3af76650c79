import type { KeysSnapshot } from '../../../src/protocol/key-calls.js'
import type { PeerItem } from '../../../src/replica/ports/transport.js'
import { MemoryDisk, type MemoryDiskOptions } from '../../../src/testing/simulated/memory-disk.js'
import { DRIFT_MAX } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { Breach } from './history.js'

/** Where a test may inject a defect, to see that it is detected. */
export interface Seams {
  readonly createDisk: (options: MemoryDiskOptions) => MemoryDisk
  readonly tamper: (item: PeerItem) => PeerItem
  /** For the machines that clients run on. */
  readonly clientClockRate: (random: Random) => number
  /** Between the core and the adapter for etcd. */
  readonly shownKeys: (snapshot: KeysSnapshot) => KeysSnapshot
  /** A rare fault is then the only one. */
  readonly onlyStallsLeaders: boolean
}

export interface SimulationOptions {
  readonly seed: number
  /** How long there are faults, in ms of simulated time. What follows takes about as long again. */
  readonly troubleMs: number
  readonly print?: (line: string) => void
  readonly seams?: Partial<Seams>
}

export interface SimulationResult {
  readonly seed: number
  readonly hash: string
  readonly breach: Breach | undefined
  readonly simulatedMs: number
  /** How often each event has occurred, to see that the simulation covers it. */
  readonly counts: Readonly<Record<string, number>>
}

export const INTEGRITY: Seams = {
  createDisk: (options) => new MemoryDisk(options),
  tamper: (item) => item,
  clientClockRate: (random) => 1 + random.between(-DRIFT_MAX, DRIFT_MAX),
  shownKeys: (snapshot) => snapshot,
  onlyStallsLeaders: false,
}
