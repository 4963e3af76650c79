import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { readBackup } from '../../../src/cluster/recovery/backup/read.js'
import { restoreBackup } from '../../../src/cluster/recovery/backup/restore.js'
import { BACKUP } from './fixtures.js'

const root = mkdtempSync(join(tmpdir(), 'lockkeeper-format-0-'))
after(() => rmSync(root, { recursive: true }))
const target = (name) => ({
  clusterId: 'new',
  nodeId: 1,
  voters: [1],
  directory: join(root, name),
  wallMs: () => 4e12,
})

describe('a backup of format 0', () => {
  it('is restored with all that a restore keeps', async () => {
    const { from, kept } = await restoreBackup(BACKUP, target('whole'))
    const { storedResults, suspensions, cooldowns, interventions } = kept
    // Four of the cooldowns are the lock delays of holders.
    assert.deepEqual([from, storedResults, suspensions, cooldowns, interventions], ['old', 4, 4, 8, 12])
    const { machine } = await readBackup(BACKUP)
    const { fingerprint, data } = machine.claims.queues.get('b/charge')!.storedResult!
    assert.deepEqual([fingerprint, data, machine.level], ['card', '{"charged":42}', 1])
  })

  it('is refused if a byte is altered', async () => {
    const bytes = readFileSync(BACKUP)
    bytes[bytes.length >> 1]! ^= 1
    writeFileSync(join(root, 'altered'), bytes)
    await assert.rejects(readBackup(join(root, 'altered')), { name: 'DamagedBackupError' })
  })
})
