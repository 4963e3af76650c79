import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SOON_MS = 10_000

test('a supervised node answers to health checks, and SIGHUP and SIGUSR1 do not stop it', {
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const [node] = cluster.nodes
  const health = (...args: string[]) =>
    runCli(['health', '--config', join(cluster.directory, 'node-1.yaml'), '--node', '1', ...args])
  const { code, stdout } = await health()
  assert.equal(code, 0)
  assert.match(stdout, /^\[\+\]loaded ok\n/)
  assert.equal((await health('--live')).stdout, 'ok\n')

  process.kill(node!.pid!, 'SIGHUP')
  await eventually(
    'SIGHUP is logged',
    SOON_MS,
    () => /SIGHUP has no effect/.test(node!.output()) || undefined,
  )
  for (const level of ['debug', 'info']) {
    process.kill(node!.pid!, 'SIGUSR1')
    const line = new RegExp(`"to":"${level}","msg":"SIGUSR1 has changed`)
    await eventually(`the log level is ${level}`, SOON_MS, () => line.test(node!.output()) || undefined)
  }
  assert.doesNotMatch(node!.output(), /Debugger listening/)
  assert.equal((await health()).code, 0)

  await node!.stop()
  const stopped = await health('--live')
  assert.equal(stopped.code, 69)
  assert.match(stopped.stderr, /the node does not reply at 127\.0\.0\.1:\d+: /)
})
