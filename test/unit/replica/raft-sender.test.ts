import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  COMMIT_BATCH_MS,
  COMMIT_DELAY_MS,
  HAS_CLIENTS_MS,
  RaftSender,
} from '../../../src/replica/raft-sender.js'
import { FakeClock } from '../../support/fake-clock.js'

function setUp() {
  const clock = new FakeClock()
  const sent: unknown[] = []
  const sender = new RaftSender(
    { send: (to, item) => sent.push([to, item.kind === 'raft' && item.message]) },
    clock,
  )
  return { clock, sent, sender }
}

const commit = (index: number) => ({ kind: 'commit', term: 1, commit: index }) as const

function append(index: number, committed: number) {
  const entries = [{ index, term: 1, payload: new Uint8Array() }]
  return {
    kind: 'append_entries',
    term: 1,
    prevIndex: index - 1,
    prevTerm: 1,
    entries,
    commit: committed,
    round: 0,
  } as const
}

describe('a new commit index', () => {
  it('is sent before the next message to the same follower, and only once', async () => {
    const { clock, sent, sender } = setUp()
    const read = { kind: 'read_index_response', term: 1, id: 1, index: 7 } as const
    sender.send(2, commit(7))
    assert.deepEqual(sent, [])
    sender.send(2, read)
    await clock.pass(COMMIT_DELAY_MS)
    assert.deepEqual(sent, [
      [2, commit(7)],
      [2, read],
    ])
  })

  it('is sent by itself if nothing follows, and newer ones do not postpone that', async () => {
    const { clock, sent, sender } = setUp()
    sender.send(2, commit(7))
    await clock.pass(COMMIT_DELAY_MS - 1)
    sender.send(2, commit(8))
    await clock.pass(1)
    assert.deepEqual(sent, [[2, commit(8)]])
  })

  it('gets its whole delay, and no more, after an append has replaced the one before', async () => {
    const { clock, sent, sender } = setUp()
    sender.send(2, commit(7))
    await clock.pass(2)
    sender.send(2, append(8, 7))
    sender.send(2, commit(8))
    await clock.pass(COMMIT_DELAY_MS - 1)
    assert.equal(sent.length, 1)
    await clock.pass(1)
    assert.deepEqual(sent.at(-1), [2, commit(8)])
  })

  it('rises only now and then while entries keep coming', async () => {
    const { clock, sent, sender } = setUp()
    for (const message of [append(7, 6), commit(7), append(8, 7)]) sender.send(2, message)
    await clock.pass(COMMIT_BATCH_MS)
    sender.send(2, append(9, 8))
    assert.deepEqual(
      sent,
      [append(7, 6), append(8, 6), append(9, 8)].map((message) => [2, message]),
    )
  })

  it('stays in an append that no further one will follow, and in those for a follower with clients', () => {
    const { sent, sender } = setUp()
    const messages = [append(7, 6), { ...append(8, 7), entries: [] }, append(8, 8)]
    for (const message of messages) sender.send(2, message)
    sender.onRequest(2)
    sender.send(2, append(9, 8))
    assert.deepEqual(
      sent,
      [...messages, append(9, 8)].map((message) => [2, message]),
    )
  })

  it('is sent at once to a follower that has recently forwarded a request', async () => {
    const { clock, sent, sender } = setUp()
    sender.onRequest(2)
    sender.send(2, commit(7))
    await clock.pass(HAS_CLIENTS_MS)
    sender.send(2, commit(8))
    assert.deepEqual(sent, [[2, commit(7)]])
  })
})
