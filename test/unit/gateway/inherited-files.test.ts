// runner: own-process
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { fstatSync, mkdtempDisposableSync, openSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { Worker } from 'node:worker_threads'
import { closeFilesIn } from '../../../src/gateway/inherited-files.js'

const OPENS_AND_CLOSES = `
  const { closeSync, openSync } = process.getBuiltinModule('node:fs')
  process.getBuiltinModule('node:worker_threads').parentPort.postMessage('running')
  for (;;) closeSync(openSync('/dev/null'))
`

it('a gateway closes its inherited files while another thread opens and closes others', {
  skip: process.platform !== 'linux' && 'needs Linux',
}, async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'lockkeeper-'))
  const inherited = openSync(join(directory.path, 'LOCK'), 'w')
  closeFilesIn(directory.path)
  assert.throws(() => fstatSync(inherited), { code: 'EBADF' })

  await using worker = new Worker(OPENS_AND_CLOSES, { eval: true })
  await once(worker, 'message')
  for (let round = 0; round < 2_000; round++) assert.doesNotThrow(() => closeFilesIn(directory.path))
})
