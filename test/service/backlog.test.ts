import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { NumberedRequest } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { PROPOSAL_LIMITS } from '../../src/replica/proposals/proposals.js'
import { acquire } from '../machine/commands.js'
import { HandDrivenNode } from '../replica/hand-driven.js'
import { operation } from './plain.js'
import { acquireNow, KEEP_ALIVE } from './raw-stream.js'
import { frameOf, streamByHand } from './stream-by-hand.js'

const MIB = 1024 * 1024
/** Room for 64 large updates, and a backlog of eight. */
const LIMITS = { ...PROPOSAL_LIMITS, windowBytes: 16_000, heldBytesMax: MIB }
const LARGE = { slot: 0, seq: 1, operation: operation('update', { token: 1, data: 'x'.repeat(16_000) }) }
const RENEWAL = { slot: 0, seq: 1, operation: KEEP_ALIVE }

type Stream = Awaited<ReturnType<typeof streamByHand>>

function resultsOf({ sent }: Stream): string[] {
  return sent.flatMap(({ replies }) =>
    replies.map(({ result }) => (result?.$case === 'refusal' ? result.value.message : `${result?.$case}`)),
  )
}

/** The disk finishes one write after the other, until each stream has `count` replies. */
async function answer(node: HandDrivenNode, streams: Stream[], count: number): Promise<void> {
  for (let syncs = 0; streams.some(({ answers }) => answers() < count); syncs++) {
    assert.ok(syncs < 2_000, `${streams.map(({ answers }) => answers())} replies`)
    await node.sync()
    for (const { take } of streams) await take()
  }
}

describe('streams that send more than the log takes', () => {
  it('keep their requests as frames, and get no BUSY', async () => {
    const node = await HandDrivenNode.leading({ limits: LIMITS })
    const streams: Stream[] = []
    for (let k = 0; k < 4; k++) streams.push(await streamByHand(node))
    node.diskStalled = true
    for (const { send } of streams) send(frameOf(Array<NumberedRequest>(30).fill(LARGE)))
    await node.clock.pass(10)
    assert.ok(node.proposals.heldBytes < MIB / 4, `${node.proposals.heldBytes} bytes of commands`)
    await answer(node, streams, 30)
    assert.deepEqual(
      streams.flatMap(resultsOf).filter((result) => /too many/.test(result)),
      [],
    )
  })

  it('continue if only other calls of their session have made the backlog', async () => {
    const node = await HandDrivenNode.leading({ limits: LIMITS })
    const stream = await streamByHand(node)
    const { id, key } = stream.sent[0]!.welcome!.session!
    node.diskStalled = true
    for (let slot = 1; slot < 20; slot++) node.submit(acquire(id, { key, slot, data: 'x'.repeat(16_000) }))
    stream.send(frameOf([LARGE]))
    await node.clock.pass(10)
    assert.ok(node.proposals.isBacklogged(id))
    for (let syncs = 0; syncs < 100; syncs++) await node.sync()
    assert.equal(stream.answers(), 1)
  })

  it('do not hold back a stream with little, even if they exceed the backlog together', async () => {
    const node = await HandDrivenNode.leading({ limits: LIMITS })
    const other = await streamByHand(node)
    const streams: Stream[] = []
    for (let k = 0; k < 20; k++) streams.push(await streamByHand(node))
    node.diskStalled = true
    for (const { send } of streams) send(frameOf([LARGE, LARGE]))
    await node.clock.pass(10)
    other.send(frameOf(Array<NumberedRequest>(6).fill({ slot: 0, seq: 1, operation: acquireNow('a') })))
    await node.clock.pass(10)
    assert.equal(other.state.held, 0)
  })

  it('have a renewal taken at once, also from the frame that makes the backlog', async () => {
    const node = await HandDrivenNode.leading({ limits: LIMITS })
    const stream = await streamByHand(node)
    node.diskStalled = true
    stream.send(frameOf([...Array<NumberedRequest>(30).fill(LARGE), RENEWAL]))
    await answer(node, [stream], 2)
    assert.ok(resultsOf(stream).includes('keepAlive'), resultsOf(stream).join())
  })

  it('have requests refused instead when their connection holds too many frames', async () => {
    const node = await HandDrivenNode.leading({ limits: LIMITS })
    const stream = await streamByHand(node)
    node.diskStalled = true
    stream.send(frameOf(Array<NumberedRequest>(30).fill(LARGE)))
    await node.clock.pass(100)
    assert.ok(stream.state.held > 0)
    assert.deepEqual(resultsOf(stream), [])
    stream.state.isCrowded = true
    stream.send(frameOf([LARGE]))
    await node.clock.pass(100)
    assert.equal(stream.state.held, 0)
    assert.match(resultsOf(stream).join(), /^too many requests are in progress/)
    assert.ok(node.proposals.heldBytes < MIB / 4, `${node.proposals.heldBytes} bytes of commands`)
  })
})
