// runner: full-only
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { Fleet, MEMORY_IS_FULL, smallNode } from '../../support/harness/fleet.js'
import { assertLogged } from '../../support/harness/logged.js'

/** With this much of its memory in use, fewer handshakes fill the gateway. */
const WITH_BALLAST = smallNode('globalThis.ballast=Buffer.alloc(32e6,1)')

it('refuses the connections that would fill the gateway, and goes on serving the others and the admin port', {
  timeout: 300_000,
}, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
  await cluster.node(1).start(WITH_BALLAST)
  await using keeper = await connect(cluster.addresses, { tls: cluster.tls, ttlMs: 60_000 })
  const lock = await keeper.lock('a')
  using fleet = new Fleet(cluster)

  assert.notEqual(await fleet.grow('grpc'), undefined)
  const { size } = fleet
  assert.ok(size > 400, `only ${size} connections were accepted`)
  assert.match((await fleet.grow('native'))!, MEMORY_IS_FULL)
  await assertLogged(cluster.node(1), MEMORY_IS_FULL)
  assert.ok((await fleet.metric('lockkeeper_gateway_connections_refused_total')) >= 2)
  await lock.release()
  assert.ok(fleet.size >= size)
  assert.equal(await fleet.metric('lockkeeper_gateway_restarts_total'), 0)
})
