import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Cli } from '../../support/harness/cli.js'

describe('a release that no node confirms', () => {
  it('is reported with the lock delay, which follows the expiry of its session', async (context) => {
    const cluster = await LocalCluster.start({ nodes: 1 })
    context.after(() => cluster.stop())
    const env = { LOCKKEEPER_ADDRESSES: cluster.addresses }
    const times = ['--ttl', '60s', '--lock-delay', '30s']
    await using job = new Cli(['lock', 'a', ...times, '--', 'sh', '-c', 'echo began; exec sleep 100'], env)
    await using sidecar = new Cli(['elect', 'b', 'me', ...times, '--on-elected', 'echo began'], env)
    await Promise.all([job.line(/^began/), sidecar.line(/^began/)])
    await cluster.node(1).kill()
    for (const cli of [job, sidecar]) cli.signal('SIGTERM')
    for (const cli of [job, sidecar]) assert.match((await cli.ended()).stderr, /may stay locked for 1m 30s/)
  })
})
