import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { createLogger } from '../../../../src/platform/log/logger.js'
import { AuditFiles } from '../../../../src/service/audit-log/audit-files.js'
import { AuditLog } from '../../../../src/service/audit-log/audit-log.js'
import { verifyAuditLog } from '../../../../src/service/audit-log/verify.js'
import { FakeClock } from '../../../support/fake-clock.js'

const LIMITS = { maxFileBytes: 100_000_000, maxFiles: 10 }

describe('an audit log', () => {
  let directory: string
  let clock: FakeClock
  let logged: string
  let log: AuditLog

  beforeEach(() => {
    directory = join(mkdtempSync(join(tmpdir(), 'lockkeeper-')), 'audit')
    clock = new FakeClock()
    logged = ''
    const write = (line: string): void => {
      logged += line
    }
    const logger = createLogger('info', {}, { write })
    log = new AuditLog({ files: new AuditFiles(directory, LIMITS), clock, logger })
  })
  afterEach(() => rmSync(join(directory, '..'), { recursive: true, force: true }))

  const lines = () =>
    readdirSync(directory)
      .flatMap((name) => readFileSync(join(directory, name), 'utf8').trim().split('\n'))
      .map((line) => JSON.parse(line))

  it('has all records in order when it is closed', async () => {
    for (let k = 0; k < 5_000; k++) log.record({ k })
    await log.close()
    assert.deepEqual(
      lines().map(({ k }) => k),
      Array.from({ length: 5_000 }, (_, k) => k),
    )
    assert.deepEqual((await verifyAuditLog(directory))?.problems, [])
  })

  it('keeps what it can while it can not be written, and then says how many lines were dropped', async () => {
    writeFileSync(directory, 'a file where the directory should be')
    const text = 'x'.repeat(5_000)
    for (let k = 0; k < 3_000; k++) log.record({ k, text })
    await log.close()
    assert.match(logged, /"msg":"the audit log can not be written/)
    assert.match(logged, /"msg":"lines of the audit log are dropped/)
    rmSync(directory)
    log.record({ k: 3_000 })
    await log.close()
    const written = lines()
    const notes = written.filter(({ event }) => event === 'lines dropped')
    const dropped = notes.reduce((sum, note) => sum + note.lines, 0)
    assert.ok(dropped > 1_500, `${dropped}`)
    assert.equal(written.length - notes.length + dropped, 3_001)
    assert.deepEqual((await verifyAuditLog(directory))?.problems, [])
  })

  it('has room for an important record after a flood of routine ones', async () => {
    for (let k = 0; k < 200_000; k++) log.record({ k }, 'routine')
    log.record({ call: 'forceRelease' })
    await log.close()
    assert.ok(lines().some(({ event }) => event === 'lines dropped'))
    assert.equal(lines().at(-1).call, 'forceRelease')
  })

  it('encodes a burst of records in later turns, with the time of each record', async (t) => {
    const encode = t.mock.method(JSON, 'stringify')
    for (let k = 0; k < 5_000; k++) log.record({ k })
    const recordedMs = Date.now()
    assert.ok(encode.mock.callCount() < 10, `${encode.mock.callCount()} were encoded at once`)
    await log.close()
    assert.ok(lines().every(({ time }) => Date.parse(time) <= recordedMs))
  })

  it('is written by itself when that is possible again', async () => {
    writeFileSync(directory, '')
    log.record({ k: 1 })
    await clock.pass(5_000)
    rmSync(directory)
    await clock.pass(1_000)
    await log.close()
    assert.deepEqual(
      lines().map(({ k }) => k),
      [1],
    )
    assert.equal(clock.timers, 0)
  })
})
