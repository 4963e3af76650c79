import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { COMMIT_DELAY_MS, CommitNotices, SERVING_MS } from '../../src/replica/commit-notices.js'
import { FakeClock } from '../fake-clock.js'

function setUp() {
  const clock = new FakeClock()
  const sent: unknown[] = []
  const notices = new CommitNotices(
    { send: (to, item) => sent.push([to, item.kind === 'raft' && item.message]) },
    clock,
  )
  return { clock, sent, notices }
}

const commit = (index: number) => ({ kind: 'commit', term: 1, commit: index }) as const

describe('a new commit index', () => {
  it('is sent before the next message to the same follower, and only once', async () => {
    const { clock, sent, notices } = setUp()
    const read = { kind: 'read_index_response', term: 1, id: 1, index: 7 } as const
    notices.send(2, commit(7))
    assert.deepEqual(sent, [])
    notices.send(2, read)
    await clock.pass(COMMIT_DELAY_MS)
    assert.deepEqual(sent, [
      [2, commit(7)],
      [2, read],
    ])
  })

  it('is sent by itself if nothing follows, and newer ones do not postpone that', async () => {
    const { clock, sent, notices } = setUp()
    notices.send(2, commit(7))
    await clock.pass(COMMIT_DELAY_MS - 1)
    notices.send(2, commit(8))
    await clock.pass(1)
    assert.deepEqual(sent, [[2, commit(8)]])
  })

  it('is sent at once to a follower that has recently forwarded a request', async () => {
    const { clock, sent, notices } = setUp()
    notices.onRequest(2)
    notices.send(2, commit(7))
    await clock.pass(SERVING_MS)
    notices.send(2, commit(8))
    assert.deepEqual(sent, [[2, commit(7)]])
  })
})
