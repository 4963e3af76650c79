import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  FORGOTTEN_PER_REPLY_MAX,
  ReleaseRequests,
} from '../../../../src/service/attachments/release-requests.js'

/** Requests to session 1 to release the claims with the tokens from 1 to `count`. */
function requestsFor(count: number): ReleaseRequests {
  const requests = new ReleaseRequests(0)
  for (let token = 1; token <= count; token++)
    requests.add(1, { kind: 'releaseRequested', token, note: 'please' })
  return requests
}

function nextTokens(requests: ReleaseRequests, isHeld: (token: number) => boolean = () => true): number[] {
  return requests.next(1, isHeld).map(({ token }) => token)
}

describe('requests to release', () => {
  it('are returned 64 at a time, in turn', () => {
    const requests = requestsFor(100)
    const tokens = [...nextTokens(requests), ...nextTokens(requests)]
    assert.equal(tokens.length, 128)
    assert.deepEqual(
      tokens,
      [...Array(128).keys()].map((k) => (k % 100) + 1),
    )
  })

  it('are forgotten for the sessions that have waited longest if there are too many', () => {
    const requests = new ReleaseRequests(0)
    for (let session = 1; session <= 10_001; session++)
      requests.add(session, { kind: 'releaseRequested', token: session, note: '' })
    const counts = [1, 2, 10_001].map((session) => requests.next(session, () => true).length)
    assert.deepEqual(counts, [0, 1, 1])
  })

  it('are not forgotten for a session that has just got one, however old its others are', () => {
    const requests = requestsFor(1)
    for (const session of [...Array.from({ length: 9_999 }, (_, k) => 2 + k), 1])
      requests.add(session, { kind: 'releaseRequested', token: 1 + session, note: '' })
    assert.deepEqual(nextTokens(requests), [1, 2])
  })

  it('are remembered once for each claim, with the newest note', () => {
    const requests = requestsFor(2)
    requests.add(1, { kind: 'releaseRequested', token: 1, note: 'now' })
    const notes = requests.next(1, () => true).map(({ note }) => note)
    assert.deepEqual(notes, ['now', 'please'])
  })

  it('are repeated in the same order if there are few', () => {
    const requests = requestsFor(3)
    assert.deepEqual(
      [nextTokens(requests), nextTokens(requests)],
      [
        [1, 2, 3],
        [1, 2, 3],
      ],
    )
  })

  it('are forgotten a thousand at a time', () => {
    const requests = requestsFor(2 * FORGOTTEN_PER_REPLY_MAX + 1)
    const isHeld = (token: number): boolean => token > 2 * FORGOTTEN_PER_REPLY_MAX
    assert.deepEqual(nextTokens(requests, isHeld), [])
    assert.deepEqual(nextTokens(requests, isHeld), [2 * FORGOTTEN_PER_REPLY_MAX + 1])
  })

  it('are forgotten when the claim is no longer held', () => {
    const requests = requestsFor(100)
    assert.deepEqual(
      nextTokens(requests, (token) => token > 98),
      [99, 100],
    )
    assert.deepEqual(nextTokens(requests), [99, 100])
    assert.deepEqual(
      nextTokens(requests, () => false),
      [],
    )
    assert.deepEqual(nextTokens(requests), [])
  })
})
