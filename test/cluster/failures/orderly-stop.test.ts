import assert from 'node:assert/strict'
import { test } from 'node:test'
import { credentials } from '@grpc/grpc-js'
import { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { verifyDisk } from '../../../src/cluster/recovery/verify-disk.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'
import { acquire, RawStream } from '../../unit/service/raw-stream.js'

test('an orderly stop of one node after the other fails no request', {
  timeout: 90_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  await using load = await Load.start(cluster)
  const follower = ((await cluster.leader()).id % 3) + 1
  for (const stopped of [() => cluster.node(follower), () => cluster.leader(), () => cluster.leader()]) {
    await load.progress()
    const node = await stopped()
    const leads = node === (await cluster.leader())
    const [exit, tookMs] = await Promise.all([node.kill('SIGTERM'), load.firstGrant(`stop/${node.pid}`)])
    t.diagnostic(
      `SIGTERM to the ${leads ? 'leader' : 'follower'}: first grant after ${Math.round(tookMs)} ms`,
    )
    assert.deepEqual(exit, { code: 0, signal: null }, node.output().slice(-1_000))
    await node.start()
  }
  await assertNothingLost(t, load)
})

test('a leader that stops sends its clients away only after it has named the new leader', {
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const leader = await cluster.leader()
  const client = new LockkeeperClient(cluster.clientAddress(leader.id), credentials.createInsecure())
  const stream = await RawStream.attach(client)
  const exit = leader.kill('SIGTERM')
  // Sent while there is no leader, or another one.
  stream.ask(1, 1, acquire('meanwhile'))
  const { code } = await stream.end()
  assert.equal(code, 'STOPPING')
  assert.match(stream.answers(1, 1).join(), /^granted \d+$/)
  const leaders = stream.frames.flatMap(({ topology }) => topology?.leaderId ?? [])
  assert.ok(![0, leader.id].includes(leaders.at(-1)!), `it named the leaders ${leaders.join(', ')}`)
  assert.deepEqual(await exit, { code: 0, signal: null })
  client.close()
})

test('after an orderly stop, the checkpoint of a node contains everything that it had applied', {
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const follower = cluster.others((await cluster.leader()).id)[0]!
  const keeper = await connect(cluster.addresses)
  // Until after the checkpoint that is written when the nodes have registered their disks.
  for (const endMs = performance.now() + 2_000; performance.now() < endMs;)
    await keeper.lock('held', { waitMs: 0 }).then((lock) => lock.release())
  await keeper.close()
  await cluster.settled()
  assert.deepEqual(await follower.kill('SIGTERM'), { code: 0, signal: null })
  const disk = await verifyDisk(cluster.dataDirectory(follower.id))
  assert.ok(disk.kind === 'sound')
  assert.ok(disk.applied > 20)
  assert.equal(disk.checkpoint?.index, disk.applied)
})
