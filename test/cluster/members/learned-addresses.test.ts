// runner: full-only
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/connect.js'
import { Connections } from '../../../src/client/connection/connections.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { Operator } from '../../../src/client/reading/operator.js'
import { fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const STRANGERS = {
  orders: /another cluster with the id 'orders' answers at this learned address/,
  dev: /cluster 'dev'.*'orders'/,
}

describe('an address that was learned, and now leads to another cluster', () => {
  for (const [clusterId, message] of Object.entries(STRANGERS))
    for (const protocol of ['auto', 'grpc'] as const)
      ((clusterId === 'orders') === (protocol === 'auto') ? it : fullTest)(
        `is refused by every call if that has the id ${clusterId}, with ${protocol}`,
        async () => {
          await using own = await LocalCluster.start({ nodes: 1, clusterId: 'orders' })
          const [learned] = own.clientAddresses
          await using tunnel = await TcpProxy.listen(learned)
          await using keeper = await connect(tunnel.address, {
            ttlMs: 2_000,
            connectTimeoutMs: 3_000,
            protocol,
          })
          using operator = new Operator([tunnel.address])
          await operator.members()
          const watch = keeper.watch('job', { onOutage: (error) => outages.push(error) })
          const outages = []
          await watch.next()
          const changed = watch.next()

          tunnel.refuse()
          await own.nodes[0].kill('SIGKILL')
          await using other = await LocalCluster.start({ nodes: 1, clusterId, clientAddresses: [learned] })
          await eventually('the session is lost', 30_000, () => keeper.session.state === 'lost' || undefined)
          const calls = [
            keeper.lock('job'),
            keeper.get('job'),
            keeper.status(),
            keeper.watch('job').next(),
            operator.members(3_000),
          ]
          await Promise.all(calls.map((call) => assert.rejects(call, { code: 'NOT_CONNECTED', message })))
          await eventually('the watch says why it waits', 30_000, () =>
            outages.find((error) => message.test(error.message)),
          )
          assert.equal((await keeper.status(learned)).clusterId, clusterId)

          // The user's own address may lead to any cluster.
          tunnel.target = other.clientAddresses[0]
          tunnel.heal()
          assert.ok(await keeper.lock('job'))
          assert.equal((await changed).value.gap, true)
          tunnel.refuse()
          assert.equal((await keeper.get('job')).holderCount, 1)
        },
      )

  it('is left alone by "debug", and shown by "status"', async () => {
    await using own = await LocalCluster.start({ clusterId: 'orders' })
    const [follower, asked] = own.others((await own.settled()).id)
    await follower.kill('SIGKILL')
    const clientAddresses = [own.clientAddresses[follower.id - 1]]
    await using _other = await LocalCluster.start({ nodes: 1, clusterId: 'dev', clientAddresses })
    const connecting = ['--connect', own.clientAddresses[asked.id - 1]]
    const { stdout, stderr } = await runCli(['debug', 'log-level', 'warn', ...connecting])
    assert.equal(stdout.match(/the log level is warn/g).length, 2)
    assert.match(stderr, STRANGERS.dev)
    assert.match((await runCli(['status', ...connecting])).stdout, /\bdev\b/)
  })
})

it('asks a connection for its cluster once, and not for each read', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1, clusterId: 'orders' })
  const [address] = cluster.clientAddresses
  const connections = new Connections()
  const connector = createConnector(undefined, undefined, undefined, connections)
  const expected = { clusterId: 'orders', foundingId: undefined }
  const leaving = new AbortController()
  const watching = connector.watch(address, { name: 'job' }, leaving.signal)
  await watching.next()
  const { environment } = connections.to({ address, credentials: undefined, isGrpcForced: false })
  const { getStatus } = environment.methods
  const encode = getStatus.requestSerialize
  let asked = 0
  getStatus.requestSerialize = (request) => ++asked && encode(request)
  try {
    const read = () => connector.call(address, 'getName', { name: 'job' }, 30_000, expected)
    await Promise.all([read(), read()])
    await read()
    assert.equal(asked, 1)
  } finally {
    getStatus.requestSerialize = encode
    await watching.return()
  }
})
