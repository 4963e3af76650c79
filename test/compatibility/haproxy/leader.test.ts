import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'
import { BalancedServers } from './balanced-servers.js'

it('HAProxy follows the leader after a resignation and a failed check', {
  skip: needs('haproxy'),
}, async (t) => {
  const cluster = await LocalCluster.start({ nodes: 1 })
  t.after(() => cluster.stop())
  await using keeper = await connect(cluster.addresses)
  await using web = new BalancedServers(cluster)
  await web.start()
  const seen: string[] = []
  const reaches = (name: string) =>
    eventually(`${name} replies`, SOON_MS, async () => {
      const reply = await web.ask()
      if (reply !== undefined && reply !== seen.at(-1)) seen.push(reply)
      return reply === name || undefined
    })

  await reaches('a')
  await eventually('b stands', SOON_MS, async () => (await keeper.get('web')).waiters[0])
  await keeper.requestRelease('web')
  for (let k = 0; k < 10; k++) await reaches('b')
  web.servers.b.removeAllListeners('request').on('request', (_, response) => response.writeHead(500).end())
  await reaches('a')
  assert.deepEqual(seen, ['a', 'b', 'a'])
  assert.match(web.sidecars.b.stderr, /the check fails: its status is 500/)
})
