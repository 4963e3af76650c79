// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { HandDrivenNode } from '../replica/hand-driven.js'
import { helloOf } from './raw-stream.js'
import { deliver, streamByHand } from './stream-by-hand.js'

describe('a node at its capacity', () => {
  it('opens no session with the last quarter of its streams, but takes one that moves here', async () => {
    const node = await HandDrivenNode.leading()
    Object.assign(node.servedClients.context, { streamsMax: 4 })
    const first = await streamByHand(node)
    for (const _ of [2, 3]) await streamByHand(node)
    const opening = await streamByHand(node, 100, { id: 0, key: 9 }).catch(() => undefined)
    assert.equal(opening, undefined)
    assert.equal(node.replica.machine.sessions.size, 3)
    const moved = await streamByHand(node, 100, first.sent[0]!.welcome!.session)
    assert.equal(moved.sent[0]?.welcome?.session?.id, 1)
  })
})

it('an attached stream takes less than 1.5 KiB of the heap', async () => {
  const node = await HandDrivenNode.leading()
  const ignore = () => undefined
  const client = { connection: {}, principal: ANONYMOUS, end: ignore }
  const reading = { ...client, send: (_, onWritten) => onWritten() }
  const streams = Array.from({ length: 2_000 }, () => node.servedClients.attach(reading))
  for (const [k, stream] of streams.entries()) deliver(stream, helloOf({ id: 0, key: k + 1 }))
  await node.clock.pass(200)
  assert.equal(node.replica.machine.sessions.size, 2_000)
  const before = heapBytes()
  while (streams.length > 0) streams.pop()!.onClosed()
  const bytes = (before - heapBytes()) / 2_000
  assert.ok(bytes > 200 && bytes < 1_536, `${bytes} bytes`)
})
