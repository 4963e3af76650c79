import { writeFile } from 'node:fs/promises'
import { backupFile } from '../../../../../src/cluster/recovery/backup/write.js'
import type { Machine } from '../../../../../src/machine/machine.js'
import { encodeChange } from '../../../../../src/replica/record-codec.js'
import { openNodeDisk } from '../../../../../src/storage/node-disk/index.js'
import { writeCheckpoint } from '../../../../support/suites/checkpoint.js'

const START = { index: 41, term: 3, config: { voters: [1], outgoing: [], learners: [] } }

/** Backs up a real disk of the cluster `old` that holds `machine`. Returns the records. */
export async function writeBackup(machine: Machine, path: string, takenAt: string) {
  const disk = await openNodeDisk(`${path}.disk`, { clusterId: 'old', nodeId: 1 })
  await disk.load(() => {})
  const records = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Infinity)].map(encodeChange)
  await writeCheckpoint(disk.records, START, records)
  const source = await disk.records.openSnapshot()
  const { at, claims } = machine
  const header = { clusterId: 'old', index: START.index, term: START.term, nextToken: claims.nextToken, at }
  await writeFile(path, backupFile({ ...header, takenAt, version: '0' }, source))
  await source.close()
  await disk.close()
  return records
}
