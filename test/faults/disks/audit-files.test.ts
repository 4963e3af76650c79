import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { AuditFiles } from '../../../src/service/audit-log/audit-files.js'
import { recordOf } from '../../../src/service/audit-log/chain.js'
import { verifyAuditLog } from '../../../src/service/audit-log/verify.js'
import { NO_SMALL_DISKS, SmallDisk } from '../../support/harness/mounts.js'

test('an audit log has each record once after a full disk has room again', {
  skip: NO_SMALL_DISKS,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-audit-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  await using disk = new SmallDisk(directory, 1)
  const files = new AuditFiles(directory, { maxFileBytes: 1_000_000, maxFiles: 10 })
  await files.append([recordOf({ k: 1 })])
  await disk.fill(0)
  const large = Array.from({ length: 100 }, (_, k) => recordOf({ k, text: 'x'.repeat(100) }))
  await assert.rejects(files.append(large), { code: 'ENOSPC' })
  const whileFull = await verifyAuditLog(directory)
  assert.deepEqual([whileFull?.lines, whileFull?.problems], [1, []])
  await disk.makeRoom()
  await files.append(large)
  const found = await verifyAuditLog(directory)
  assert.deepEqual([found?.lines, found?.problems], [101, []])
})
