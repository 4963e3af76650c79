import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { COMMIT_DELAY_MS, HAS_CLIENTS_MS, RaftSender } from '../../src/replica/raft-sender.js'
import { FakeClock } from '../fake-clock.js'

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

  it('is sent at once to a follower that has recently forwarded a request', async () => {
    const { clock, sent, sender } = setUp()
    sender.onRequest(2)
    sender.send(2, commit(7))
    await clock.pass(HAS_CLIENTS_MS)
    sender.send(2, commit(8))
    assert.deepEqual(sent, [[2, commit(7)]])
  })
})
