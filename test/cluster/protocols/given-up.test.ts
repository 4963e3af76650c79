import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'

/** grpc-js connects again about a second after a failure. */
const AFTER_BACKOFF_MS = 2_000

it('with TLS, a client of gRPC that has given up keeps no connection to a node that comes back', async (t) => {
  await using cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
  await cluster.node(1).start()
  const [host, port] = cluster.clientAddress(1).split(':')
  const clients: Socket[] = []
  let isAway = true
  const relay = createServer((client) => {
    clients.push(client.on('error', () => undefined))
    if (isAway) client.destroy()
    else client.pipe(createConnection(Number(port), host).on('error', () => client.destroy())).pipe(client)
  })
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  t.after(() => {
    relay.close()
    for (const client of clients) client.destroy()
  })
  const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`
  await assert.rejects(connect(address, { protocol: 'grpc', tls: cluster.tls, connectTimeoutMs: 1_000 }))
  assert.notEqual(clients.length, 0)

  isAway = false
  await sleep(AFTER_BACKOFF_MS)
  await eventually('all are closed', 10_000, () => clients.every(({ destroyed }) => destroyed) || undefined)
})
