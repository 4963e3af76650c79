import assert from 'node:assert/strict'
import { it } from 'node:test'
import { AttachResponse, NoticeKind } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { NodeBuffer, StreamBuffer } from '../../../src/service/admission/buffered-bytes.js'
import { Outgoing } from '../../../src/service/stream/outgoing.js'
import { largestMapIn } from '../collections/largest-map.js'

it('unsent notices are in no large Map, and the newest of each token is sent in the place of its first', () => {
  const buffer = new StreamBuffer(new NodeBuffer().shareOf({}))
  const outgoing = new Outgoing(buffer, 1)
  const tokens = Array.from({ length: 5_000 }, (_, k) => k + 1)
  const notifyAll = (all: readonly number[], note: string): void => {
    for (const token of all) outgoing.notice({ kind: NoticeKind.RELEASE_REQUESTED, token, note })
  }
  assert(largestMapIn(() => notifyAll(tokens, 'please')) < 1_000)
  notifyAll([...tokens].reverse(), 'now')
  const sent: string[] = []
  for (let frame = outgoing.nextFrame(); frame !== undefined; frame = outgoing.nextFrame())
    sent.push(...AttachResponse.decode(frame).notices.map(({ token, note }) => `${token} ${note}`))
  assert.deepEqual(
    sent,
    tokens.map((token) => `${token} now`),
  )
  assert.equal(buffer.bytes, 0)
})
