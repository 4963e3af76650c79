import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../src/machine/commands/command.js'
import { ANONYMOUS } from '../../src/service/access/client-identity.js'
import { submit } from '../../src/service/admission/submit.js'
import { heapBytes } from '../heap-bytes.js'
import { HandDrivenNode, keepAlive, open } from '../replica/hand-driven.js'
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

  it('opens no session for a user while thousands of its renewals are late', async () => {
    const node = await HandDrivenNode.leading()
    const { context } = node.servedClients
    const codeOf = (command: Command) =>
      submit(context, command, { isGone: false, onReply: () => undefined })?.code
    const opening = (key: number, name = '') => ({
      ...open(key),
      ttlMs: 30_000,
      principal: { name, roles: [] },
    })
    node.submit(opening(1))
    await node.clock.pass(14_000)
    for (let k = 0; k < 2_000; k++) context.lateRenewals.onRenewal(1)
    await node.clock.pass(2_000)
    for (let k = 0; k < 1_999; k++) context.lateRenewals.onRenewal(1)
    assert.equal(context.lateRenewals.count, 0, 'the metric counts only those that are much later')
    assert.equal(codeOf(opening(2)), undefined)
    assert.equal(codeOf(keepAlive(1, 1)), undefined)
    assert.equal(codeOf(opening(3)), 'BUSY')
    assert.equal(codeOf(opening(1)), undefined, 'a session that exists')
    assert.equal(codeOf(opening(4, 'punctual')), undefined)
    await node.clock.pass(4_100)
    assert.equal(codeOf(opening(3)), undefined)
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
