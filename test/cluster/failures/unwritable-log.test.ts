import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it, type TestContext } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { connect } from '../../../src/client/index.js'
import { LogOutput } from '../../../src/platform/log/log-output.js'
import { MAIN } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { initNode } from '../../support/harness/init.js'
import { ask } from '../../unit/gateway/admin/operator.js'

const root = mkdtempSync(join(tmpdir(), 'lockkeeper-log-'))
after(() => rmSync(root, { recursive: true }))

function fullPipe(): number {
  const path = join(mkdtempSync(join(root, 'pipe-')), 'log')
  execFileSync('mkfifo', [path])
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK)
  assert.throws(() => {
    for (;;) writeSync(pipe, '\n'.repeat(4_096))
  }, /EAGAIN/)
  return pipe
}

/** Resolves when a node with this stdout and stderr has granted a lock. */
async function serve(t: TestContext, output: number) {
  const [client, peer, admin] = await freeAddresses(3)
  const data = mkdtempSync(join(root, 'data-'))
  const config = { cluster: { id: 'test' }, nodes: [{ id: 1, client, peer, admin, data }] }
  writeFileSync(`${data}.yaml`, JSON.stringify(config))
  const args = [MAIN, 'serve', '--config', `${data}.yaml`, '--node', '1']
  await initNode(`${data}.yaml`, 1)
  const node = spawn(process.execPath, args, { stdio: ['ignore', output, output] })
  t.after(() => {
    node.kill('SIGKILL')
    closeSync(output)
  })
  await using keeper = await connect(client, { connectTimeoutMs: 30_000 })
  await keeper.lock('a')
  return { admin, stop: () => node.kill('SIGTERM') && once(node, 'exit') }
}

describe('a log that cannot be written', {
  skip: process.platform !== 'linux' && 'needs /dev/full',
  timeout: 120_000,
}, () => {
  it('is counted, and does not stop a node, if its disk is full', async (t) => {
    const { admin, stop } = await serve(t, openSync('/dev/full', 'w'))
    assert.match((await ask(admin, '/metrics')).body, /^lockkeeper_stderr_dropped_lines_total\S* [1-9]/m)
    assert.deepEqual(await stop(), [0, null])
  })

  it('does not stop a node if its reader is stuck', async (t) => {
    const { stop } = await serve(t, fullPipe())
    assert.deepEqual(await stop(), [0, null])
  })

  it('does not keep a node from ending if another process has made the pipe block', async (t) => {
    const pipe = fullPipe()
    const { stop } = await serve(t, pipe)
    spawnSync('true', { stdio: ['ignore', pipe, 'ignore'] })
    assert.deepEqual(await stop(), [null, 'SIGKILL'])
  })

  it('continues with whole lines when its reader is back, and reports how many are missing', async (t) => {
    const fd = fullPipe()
    const output = new LogOutput(fd)
    output.onRecovered = (dropped) => output.write(`${dropped} dropped\n`)
    for (let k = 0; k < 2_000; k++) output.write(`${'x'.repeat(1_023)}\n`)
    let text = ''
    const reader = new Socket({ fd, writable: false }).on('data', (piece) => (text += piece))
    t.after(() => reader.destroy())
    const [, dropped] = await eventually(
      'the report',
      20_000,
      () => /^(\d+) dropped/m.exec(text) ?? undefined,
    )
    assert.equal(text.match(/^x{1023}$/gm).length + Number(dropped), 2_000)
  })
})
