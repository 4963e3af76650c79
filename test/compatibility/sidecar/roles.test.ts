// runner: full-only

import assert from 'node:assert/strict'
import { dirname, join } from 'node:path'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { SidecarProcess, SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

it('a sidecar exits if its role is wrong at the start, and stays if it goes wrong later', async (t) => {
  const cluster = await LocalCluster.start({ nodes: 1, isSecure: true })
  t.after(() => cluster.stop())
  Object.assign(process.env, { LOCKKEEPER_ADDRESSES: cluster.addresses, LOCKKEEPER_TLS: cluster.tls })
  const run = async (line: string): Promise<void> => {
    const { code, stderr } = await runCli(line.split(' '))
    assert.equal(code, 0, stderr)
  }
  const allow = (prefix: string) => run(`role set app --allow acquire,read,watch:${prefix}`)
  await allow('db')
  await run(`certs client app --role app --directory ${join(cluster.tls, '../..')}`)
  await run('auth enable')
  const start = (name: string) =>
    SidecarProcess.start([name, 'b', '--forever'], { LOCKKEEPER_TLS: join(dirname(cluster.tls), 'app') })
  await using refused = await start('other')
  assert.equal((await refused.ended()).code, 77)

  await using keeper = await connect(cluster.addresses)
  const leadership = await keeper.election('db').campaign('a')
  await using standby = await start('db')
  await eventually('it queues', SOON_MS, async () => (await keeper.get('db')).waiters[0])
  await standby.answers(503, 'a')
  await allow('typo')
  await standby.answers(503, null)
  await allow('db')
  await standby.answers(503, 'a')
  await leadership.release()
  await standby.answers(200)
})
