// runner: own-process

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { WorkQueue } from '../../../src/platform/work-queue.js'
import { WatchResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { Watch, type WatchingCall } from '../../../src/service/watch/watch.js'
import { WatchedName } from '../../../src/service/watch/watched-name.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire, release } from '../machine/commands.js'
import { HandDrivenNode, open } from '../replica/hand-driven.js'

function callOf(put: WatchingCall['put'], connection: unknown = {}): WatchingCall {
  return { connection, put, onFailed: (error) => assert.fail(String(error)) }
}

it('a reminder of the current revision does not skip changes that wait for the next round', async () => {
  const node = await HandDrivenNode.leading()
  node.submit(open(101))
  await node.clock.turn()
  const { attachments, clock, replica } = node
  const watched = new WatchedName(
    { attachments, clock, replica, workQueue: new WorkQueue(clock) },
    'door',
    DEFAULT_PRINCIPAL,
  )
  const parts: WatchResponse[] = []
  const put = async (part: Buffer): Promise<void> => void parts.push(WatchResponse.decode(part))
  const context = { attachments, clock, replica, workQueue: new WorkQueue(clock) }
  const watch = new Watch(context, watched, undefined, callOf(put))
  await clock.turn()
  attachments.history.watch('door', () => watch.notify({ first: undefined, last: 0, isReminder: true }))
  node.submit(acquire(1))
  await clock.pass(50)
  assert.deepEqual(
    parts.flatMap(({ changes }) => changes.map(({ claim }) => claim?.token)),
    [1],
  )
  watched.stop()
})

it('a response with changes is small, whatever makes the changes large', async () => {
  const node = await HandDrivenNode.leading()
  node.submit(open(101))
  await node.clock.turn()
  const mode = { kind: 'permits', permits: 1_024, capacity: 1_024 } as const
  for (let seq = 1; seq <= 600; seq += 2) {
    node.submit(acquire(1, { seq, mode, names: ['door'] }))
    await node.clock.pass(10)
    const token = node.machine.revision
    node.submit(release(1, token, { seq: seq + 1 }))
    await node.clock.pass(10)
  }
  const { attachments, clock, replica } = node
  const watched = new WatchedName(
    { attachments, clock, replica, workQueue: new WorkQueue(clock) },
    'door',
    DEFAULT_PRINCIPAL,
  )
  const { bytes, rest } = watched.changes(1, replica.machine.revision)
  assert(bytes.length < 300 * 1024, `${bytes.length} bytes`)
  assert(rest !== undefined)
  watched.stop()
})

it('responses are kept for other watchers, but not as long as the name is watched', async () => {
  const node = await HandDrivenNode.leading()
  node.submit(open(101))
  node.submit(acquire(1))
  // The timers that these writes have started must end before the count.
  await node.clock.pass(100)
  const { attachments, clock, replica } = node
  const { revision } = replica.machine
  const watched = new WatchedName(
    { attachments, clock, replica, workQueue: new WorkQueue(clock) },
    'door',
    DEFAULT_PRINCIPAL,
  )
  const timers = clock.timers
  const [state, changes] = [watched.state(), watched.changes(1, revision)]
  assert.deepEqual([watched.state() === state, watched.changes(1, revision) === changes], [true, true])
  await clock.pass(100)
  assert.equal(clock.timers, timers)
  assert.deepEqual([watched.state() === state, watched.changes(1, revision) === changes], [false, false])
  watched.stop()
})

it('a reminder of a quiet name does not search the history', async (t) => {
  const node = await HandDrivenNode.leading()
  node.submit(open(101))
  await node.clock.turn()
  const { context } = node.servedClients
  const watched = new WatchedName(context, 'quiet', DEFAULT_PRINCIPAL)
  const revisions: number[] = []
  const put = async (part: Buffer): Promise<void> => void revisions.push(WatchResponse.decode(part).revision)
  const searches = t.mock.method(context.attachments.history, 'of')
  new Watch(context, watched, undefined, callOf(put))
  await node.clock.turn()
  node.submit(acquire(1))
  await node.clock.pass(10_100)
  assert.equal(revisions.length, 2)
  assert.equal(searches.mock.callCount(), 0)
  watched.stop()
})

it('connections take turns, however many watches one of them has', async () => {
  const node = await HandDrivenNode.leading()
  const { context } = node.servedClients
  const served: string[] = []
  const names = [...Array<string>(100).fill('greedy'), 'other'].map((connection, k) => {
    const watched = new WatchedName(context, `door/${k}`, DEFAULT_PRINCIPAL)
    const call = callOf(async () => void served.push(connection), connection)
    new Watch(context, watched, undefined, call)
    return watched
  })
  await node.clock.pass(10)
  assert.equal(served.indexOf('other'), 1)
  for (const watched of names) watched.stop()
})

it('a watch that has ended does not keep its call, even while a step or a round refers to it', async () => {
  const { context } = (await HandDrivenNode.leading()).servedClients
  const watched = new WatchedName(context, 'door', DEFAULT_PRINCIPAL)
  const call = new WeakRef(callOf(async () => undefined))
  const watch = new Watch(context, watched, undefined, call.deref()!)
  watch.stop()
  await new Promise(setImmediate)
  heapBytes()
  assert.equal(call.deref(), undefined)
  // Uses the watch and its queue, so that they were not collected either.
  watch.notify({ first: 1, last: 1, isReminder: true })
  watched.stop()
})
