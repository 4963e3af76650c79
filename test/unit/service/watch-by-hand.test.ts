import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { WatchResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../../src/protocol/refusal.js'
import { StateReads } from '../../../src/service/requests/state-reads.js'
import { WatchedName } from '../../../src/service/watch/watched-name.js'
import { Watches } from '../../../src/service/watch/watches.js'
import { acquire as claim } from '../machine/commands.js'
import { type Circumstances, HandDrivenNode, open } from '../replica/hand-driven.js'
import { anonymousCaller } from './anonymous-caller.js'

const SECOND_MS = 1_000

/** A watch that records its parts and how it ended. */
function watching(node: HandDrivenNode, name: string, afterRevision?: number) {
  const servedClients = node.servedClients
  const reads = new StateReads(servedClients)
  const watches = new Watches(servedClients, reads)
  const parts: WatchResponse[] = []
  const put = async (part: Buffer): Promise<void> => void parts.push(WatchResponse.decode(part))
  const caller = anonymousCaller(node.replica, 'test')
  const ended = watches.watch({ name, afterRevision }, caller, put).catch((error: unknown) => error)
  return { servedClients, parts, ended }
}

/** A leader with session 1. */
async function leading(circumstances: Circumstances = {}): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.leading(circumstances)
  node.submit(open(7, 60 * SECOND_MS))
  await node.clock.turn()
  return node
}

let seq = 0
async function acquire(node: HandDrivenNode, name: string, kind: 'exclusive' | 'shared' = 'exclusive') {
  const numbers = { session: 1, key: 7, slot: 0, seq: ++seq }
  node.submit(claim(1, { ...numbers, names: [name], mode: { kind }, waitMs: 0 }))
  await node.clock.turn()
}

describe('a watch by a fake clock', () => {
  it('sends the current revision every ten seconds if other names have changed', async () => {
    const node = await leading()
    const { servedClients, parts } = watching(node, 'quiet')
    await node.clock.pass(SECOND_MS)
    assert.deepEqual(
      parts.map(({ state, revision }) => [state?.name, revision]),
      [['quiet', 0]],
    )
    await acquire(node, 'other')
    await node.clock.pass(8 * SECOND_MS)
    assert.equal(parts.length, 1)
    await node.clock.pass(SECOND_MS)
    assert.deepEqual(parts.slice(1), [{ state: undefined, changes: [], revision: 1 }])
    await node.clock.pass(30 * SECOND_MS)
    assert.equal(parts.length, 2, 'nothing has changed since')
    servedClients.stop()
  })

  it('begins with a state from which no claim leaves that it does not have', async () => {
    const node = await leading()
    const member = { key: 7, names: ['gate'], mode: { kind: 'member' } } as const
    for (let slot = 0; slot < 3_000; slot++) node.submit(claim(1, { ...member, slot }))
    await node.clock.pass(SECOND_MS)
    node.submit({ op: 'closeSession', session: 1, key: 7 })
    await node.clock.turn()
    assert.ok(node.machine.hasLeftovers('gate'))
    const { servedClients, parts } = watching(node, 'gate')
    await node.clock.pass(SECOND_MS)
    assert.deepEqual(
      parts.map(({ state, changes }) => [state?.memberCount, changes.length]),
      [[0, 0]],
    )
    servedClients.stop()
  })

  it('is reminded in its turn among those of other names, however often they are due meanwhile', async (t) => {
    const node = await leading({ workBudgetMs: 0 })
    const { servedClients } = node
    const watches = new Watches(servedClients, new StateReads(servedClients))
    for (let k = 0; k < 50; k++) {
      const request = { name: `quiet ${k}`, afterRevision: undefined }
      watches
        .watch(request, anonymousCaller(node.replica, 'test'), async () => undefined)
        .catch(() => undefined)
    }
    await node.clock.pass(SECOND_MS)
    const { mock } = t.mock.method(WatchedName.prototype, 'remind')
    for (let k = 0; k < 5; k++) servedClients.context.attachments.history.onHalfReplaced()
    await node.clock.turn()
    assert.ok(mock.callCount() <= 2, `${mock.callCount()} in one turn`)
    await node.clock.pass(SECOND_MS)
    assert.equal(mock.callCount(), 50)
    servedClients.stop()
  })

  it('leaves nothing behind when it ends', async () => {
    const node = await leading()
    await node.clock.pass(SECOND_MS)
    const before = node.clock.timers
    const { servedClients, parts, ended } = watching(node, 'a')
    await acquire(node, 'a')
    await node.clock.pass(SECOND_MS)
    const partCount = parts.length
    assert.ok(partCount > 0)
    servedClients.stop()
    await node.clock.turn()
    const refusal = await ended
    assert.ok(refusal instanceof RefusalError && refusal.code === 'STOPPING')
    assert.equal(node.clock.timers, before)
    await acquire(node, 'a')
    await node.clock.pass(30 * SECOND_MS)
    assert.equal(parts.length, partCount)
  })
})

/** Watches of one name at a node on which each turn does one step of the work of its clients. */
async function crowdWatching(node: HandDrivenNode, name: string, count: number) {
  const servedClients = node.servedClients
  const watches = new Watches(servedClients, new StateReads(servedClients))
  const taken: (() => void)[] = []
  const parts: Buffer[][] = []
  const leave: (() => void)[] = []
  for (let k = 0; k < count; k++) {
    const own: Buffer[] = []
    parts.push(own)
    const put = (part: Buffer): Promise<void> => {
      own.push(part)
      return new Promise((resolve) => {
        taken[k] = resolve
      })
    }
    const caller = anonymousCaller(node.replica, 'crowd', (action: () => void) => void leave.push(action))
    watches.watch({ name, afterRevision: undefined }, caller, put).catch(() => undefined)
  }
  const takeAll = (): void => {
    for (const take of taken) take()
  }
  await node.clock.pass(SECOND_MS)
  takeAll()
  await node.clock.pass(SECOND_MS)
  const newest = (): Buffer[] => parts.flatMap((own) => own.slice(1))
  const leaveAll = (): void => {
    for (const action of leave) action()
  }
  return { parts, newest, takeAll, leaveAll }
}

describe('a name with many watchers', () => {
  it('notifies them in slices, and encodes each change once', async () => {
    const node = await leading({ workBudgetMs: 0 })
    const { newest } = await crowdWatching(node, 'hot', 50)
    await acquire(node, 'hot')
    assert.ok(newest().length <= 2, `${newest().length} in the turn of the change`)
    await node.clock.pass(SECOND_MS)
    assert.equal(newest().length, 50)
    assert.equal(new Set(newest()).size, 1)
  })

  it('sends those that lag everything that they have missed in one response', async () => {
    const node = await leading({ workBudgetMs: 0 })
    const { parts, takeAll } = await crowdWatching(node, 'hot', 5)
    await acquire(node, 'hot', 'shared')
    await node.clock.pass(SECOND_MS)
    for (let k = 0; k < 10; k++) await acquire(node, 'hot', 'shared')
    await node.clock.pass(SECOND_MS)
    takeAll()
    await node.clock.pass(SECOND_MS)
    for (const own of parts) {
      const changes = own.slice(1).map((part) => WatchResponse.decode(part).changes.length)
      assert.deepEqual(changes, [1, 10])
    }
    assert.equal(new Set(parts.map((own) => own[2])).size, 1)
  })

  it('sends nothing to those that have lost their permission, and still wait for their refusal', async () => {
    const node = await leading({ workBudgetMs: 0 })
    const { newest } = await crowdWatching(node, 'hot', 20)
    for (let owner = 0; owner < 10; owner++)
      node.servedClients.context.replyQueue.addEach(owner, Array(20), () => undefined)
    node.submit(claim(1, { key: 7, names: ['hot'] }))
    const policy = { isEnabled: true, roles: [], users: [], tokens: [] }
    const replies = node.submit({
      op: 'setAccessPolicy',
      by: { name: 'root', roles: ['admin'] },
      ifRevision: 0,
      policy,
    })
    await node.clock.pass(SECOND_MS)
    assert.deepEqual([replies[0]?.kind, node.replica.machine.revision], ['done', 1])
    assert.deepEqual(newest(), [])
  })

  it('is forgotten when they have left', async () => {
    const node = await leading()
    await node.clock.pass(SECOND_MS)
    const before = node.clock.timers
    const { newest, leaveAll } = await crowdWatching(node, 'hot', 5)
    leaveAll()
    await node.clock.pass(SECOND_MS)
    assert.equal(node.clock.timers, before)
    await acquire(node, 'hot')
    await node.clock.pass(SECOND_MS)
    assert.deepEqual(newest(), [])
  })
})
