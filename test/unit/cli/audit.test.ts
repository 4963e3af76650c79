import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { AuditFiles } from '../../../src/service/audit-log/audit-files.js'
import { hashOf, recordOf } from '../../../src/service/audit-log/chain.js'
import { runCli } from '../../support/harness/cli.js'

it('lockkeeper audit verify says whether lines are missing, and prints the last hash', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-'))
  const verify = () => runCli(['audit', 'verify', directory])
  assert.equal((await verify()).code, 66)
  const files = new AuditFiles(directory, { maxFileBytes: 1_000_000, maxFiles: 10 })
  await files.append([1, 2, 3].map((k) => recordOf({ k })))
  const file = join(directory, '000000000000001.jsonl')
  const [first = '', , last = ''] = readFileSync(file, 'utf8').split(/(?<=\n)/)
  const whole = await verify()
  assert.equal(whole.code, 0, whole.stderr)
  assert.match(whole.stdout, /^No line was changed or removed in 3 lines of 1 file\.\n/)
  assert.match(whole.stdout, new RegExp(`\n.*: ${hashOf(last)}\n$`))
  writeFileSync(file, first + last)
  const damaged = await verify()
  assert.equal(damaged.code, 65)
  assert.match(damaged.stderr, /1 problem in 2 lines:\n.*1\.jsonl:2: line 2 is missing before this one/)
  rmSync(directory, { recursive: true })
})
