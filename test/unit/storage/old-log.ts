import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Entry } from '../../../raft/index.js'
import { withChecksum } from '../../../src/storage/files/checksum.js'
import { openLevel } from '../../../src/storage/leveldb/database.js'
import { encodeEntry, encodeHardState, encodeIdentity, logKey } from '../../../src/storage/log/format.js'

export const IDENTITY = { clusterId: 'blue', nodeId: 1, disk: 77 }

/** Appends to a log of format 1, with one write for each entry. The node has voted for itself in the term of each. */
export async function appendToOldLog(
  directory: string,
  entries: readonly Entry[],
  previousTerm = 0,
): Promise<void> {
  const database = await openLevel(join(directory, 'db'), { createIfMissing: true })
  if (previousTerm === 0) await database.put('identity', encodeIdentity(IDENTITY))
  for (const [k, entry] of entries.entries()) {
    const { index, term } = entry
    await database
      .batch()
      .put(logKey(index), encodeEntry(entry, entries[k - 1]?.term ?? previousTerm))
      .put(
        'hard-state',
        encodeHardState({ term, vote: 1 }, { lastIndex: index, lastTerm: term, writes: index }),
      )
      .write()
    const count = Buffer.alloc(11)
    count.writeUIntBE(index, 5, 6)
    const slot = Buffer.concat([withChecksum('write-counter', count)], 4096)
    await writeFile(join(directory, 'write-counter'), Buffer.concat([slot, slot]))
  }
  await database.close()
}

/** Whether a release that writes format 1 would open the directory. */
export async function hasOldCounter(directory: string): Promise<boolean> {
  const counter = await readFile(join(directory, 'write-counter'))
  return counter[0] === 1 && counter[4096] === 1
}
