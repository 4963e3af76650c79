import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'

describe('a node whose gateway has ended', { timeout: 120_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-gateway-'))
  const hook = join(directory, 'hook.cjs')
  let cluster: LocalCluster
  const gateway = () => Number(execFileSync('pgrep', ['-P', `${cluster.node(1).pid}`, '-f', 'gateway']))

  before(async () => {
    writeFileSync(hook, '')
    cluster = await LocalCluster.create({ nodes: 1 })
    await cluster.node(1).start({ NODE_OPTIONS: `--require=${hook}` })
  })
  after(async () => {
    await cluster.stop()
    rmSync(directory, { recursive: true })
  })

  it('gives the next one no file of its data directory', {
    skip: process.platform !== 'linux' && 'needs /proc',
  }, async () => {
    process.kill(gateway(), 'SIGKILL')
    await using _ = await connect(cluster.addresses, { connectTimeoutMs: 30_000 })
    const filesOf = (pid: number) => spawnSync('ls', ['-l', `/proc/${pid}/fd`], { encoding: 'utf8' }).stdout
    assert.match(filesOf(cluster.node(1).pid), /MANIFEST/)
    assert.doesNotMatch(filesOf(gateway()), /MANIFEST|LOCK|LOG|\d\.log/)
  })

  fullTest('exits with 70 if it can start no other', async () => {
    writeFileSync(hook, 'process.exit(3)')
    process.kill(gateway(), 'SIGKILL')
    assert.equal((await cluster.node(1).ended).code, 70)
    assert.match(
      cluster.node(1).output(),
      /stopped itself: its gateway cannot be started again \(exit code 3\)/,
    )
  })
})
