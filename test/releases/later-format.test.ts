import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { crc32 } from 'node:zlib'
import { RAFT_DEFAULTS } from '../../raft/index.js'
import { readBackup } from '../../src/cluster/recovery/backup/read.js'
import { backupFile } from '../../src/cluster/recovery/backup/write.js'
import { isIdentityLost } from '../../src/cluster/recovery/repair.js'
import { verifyDisk } from '../../src/cluster/recovery/verify-disk.js'
import { FEATURE_LEVEL } from '../../src/machine/cluster/feature-level.js'
import { Machine } from '../../src/machine/machine.js'
import { encodeCommands, encodePayload } from '../../src/replica/payload.js'
import { encodeChange } from '../../src/replica/record-codec.js'
import { recover } from '../../src/replica/recover.js'
import { openLevel } from '../../src/storage/leveldb/database.js'
import { openNodeDisk, seedNodeDisk } from '../../src/storage/node-disk/index.js'

const root = mkdtempSync(join(tmpdir(), 'lockkeeper-later-'))
after(() => rmSync(root, { recursive: true }))
const IDENTITY = { clusterId: 'later', nodeId: 1 }
const START = { index: 1, term: 1, config: { voters: [1], outgoing: [], learners: [] } }
/** Where the summary has them. */
const [FORMAT_AT, LEVEL_AT] = [1, 2]

async function directoryWith(summaryChanges = {}) {
  const directory = mkdtempSync(join(root, 'data-'))
  const { key, fields } = new Machine().beginCheckpoint()
  const summary = encodeChange({ key, fields: Object.assign([...fields!], summaryChanges) })
  await seedNodeDisk(directory, IDENTITY, START, [summary])
  return directory
}

async function withDisk(directory, use) {
  const disk = await openNodeDisk(directory, IDENTITY)
  try {
    await disk.load(() => {})
    return await use(disk)
  } finally {
    await disk.close()
  }
}

function asLater(key, value) {
  value[0] = 4
  value.writeUInt32BE(crc32(value.subarray(5), crc32(key, 4)), 1)
  return value
}

async function rewrite(location, row) {
  const database = await openLevel(location, { createIfMissing: false })
  await database.put(row, asLater(row, await database.get(row)))
  await database.close()
}

function rewriteCounter(directory) {
  const bytes = readFileSync(join(directory, 'write-counter'))
  for (const at of [0, 4096]) asLater('write-counter', bytes.subarray(at, at + 11))
  writeFileSync(join(directory, 'write-counter'), bytes)
}

async function backupOf(directory, change = (_) => {}) {
  const header = { ...IDENTITY, ...START, nextToken: 1, at: 0, takenAt: '2030-01-01T00:00:00Z', version: '9' }
  const parts = []
  await withDisk(directory, async (disk) => {
    const source = await disk.openCheckpoint()
    for await (const part of backupFile(header, source)) parts.push(part)
    await source.close()
  })
  const content = Buffer.concat(parts.slice(0, -1))
  change(content)
  writeFileSync(
    `${directory}.backup`,
    Buffer.concat([content, createHash('sha256').update(content).digest()]),
  )
  return `${directory}.backup`
}

describe('data of a later version', () => {
  it('is not repaired, and not called damaged, wherever its format shows', async () => {
    for (const change of [
      rewriteCounter,
      (directory) => rewrite(join(directory, 'db'), 'identity'),
      (directory) => rewrite(join(directory, 'db'), 'marker'),
      (directory) => rewrite(join(directory, 'records-1'), 'checkpoint'),
    ]) {
      const directory = await directoryWith()
      await change(directory)
      assert.match(JSON.stringify(await verifyDisk(directory)), /"unchecked".*later version/)
      await assert.rejects(
        withDisk(directory, assert.fail),
        (error: Error) => !isIdentityLost(error) && /later version/.test(error.message),
      )
    }
  })

  it('is not called damaged if its feature level is too high, in the checkpoint or in the log', async () => {
    const raised = await directoryWith()
    const commands = encodeCommands([{ op: 'raiseFeatureLevel', level: FEATURE_LEVEL + 1 }])
    const entries = [
      { index: 2, term: 1, payload: encodePayload(1, [{ origin: 1, first: -1, count: 1, commands }]) },
    ]
    await withDisk(raised, (disk) => disk.log.write({ id: 1, entries }))
    for (const directory of [raised, await directoryWith({ [LEVEL_AT]: FEATURE_LEVEL + 1 })])
      assert.match(JSON.stringify(await verifyDisk(directory)), /"unchecked".*feature level/)
  })

  it('is refused as that by a node that starts on its records', async () => {
    const start = (disk) => recover(disk, { ...RAFT_DEFAULTS, id: 1 }, START.config, () => 0)
    const disk = await openNodeDisk(await directoryWith({ [FORMAT_AT]: 2 }), IDENTITY)
    await assert.rejects(start(disk), { name: 'OtherFormatError' }).finally(() => disk.close())
  })

  it('is refused as that in a backup', async () => {
    for (const file of [
      await backupOf(await directoryWith(), (content) => content.writeUInt32BE(2, 8)),
      await backupOf(await directoryWith({ [FORMAT_AT]: 2 })),
      await backupOf(await directoryWith({ [LEVEL_AT]: FEATURE_LEVEL + 1 })),
    ])
      await assert.rejects(readBackup(file), { name: 'OtherFormatError', message: /later version/ })
  })
})
