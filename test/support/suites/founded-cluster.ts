import type { NodeId } from '../../../raft/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { Machine } from '../../../src/machine/machine.js'
import { encodeChange } from '../../../src/replica/record-codec.js'
import type { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { writeCheckpoint } from './checkpoint.js'

const FOUNDING_ID = 7

/**
 * Puts node `self` on an empty disk, as if it had been founded with these voters long ago: the feature level, the founding id and
 * all disks are known, so its leader has nothing to put into the log by itself. The log begins with entry 1 all the same,
 * and sessions, claims and tokens are numbered from 1. Node n is on disk n.
 */
export async function foundOn(disk: MemoryDisk, self: NodeId, voters: readonly NodeId[]): Promise<void> {
  const machine = new Machine()
  machine.apply({
    at: 0,
    commands: [
      { op: 'raiseFeatureLevel', level: FEATURE_LEVEL },
      { op: 'foundCluster', foundingId: FOUNDING_ID, wallMs: 1, tokensFromClock: false },
      ...voters.map((node) => ({ op: 'registerDisk' as const, node, disk: node })),
    ],
  })
  const changes = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Number.POSITIVE_INFINITY)]
  const start = { index: 0, term: 0, config: { voters, outgoing: [], learners: [] } }
  await writeCheckpoint(disk.open().records, start, changes.map(encodeChange))
  disk.facts = { disk: self, fenceReports: [], wasMember: true, peerDisks: [], foundingId: FOUNDING_ID }
  disk.release()
}
