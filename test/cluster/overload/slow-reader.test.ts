// runner: full-only
import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { connect } from '../../../src/client/index.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { AttachResponse, type NumberedRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../../src/protocol/refusal.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { Outgoing } from '../../../src/service/stream/outgoing.js'
import { TOPOLOGIES_PER_STEP } from '../../../src/service/stream/topology-updates.js'
import { acquire, options } from '../../unit/machine/commands.js'
import { HandDrivenNode, open } from '../../unit/replica/hand-driven.js'
import { OneNode, until } from '../../unit/service/one-node.js'
import { PLAIN_CLAIM } from '../../unit/service/plain.js'
import { CANCEL, helloOf, KEEP_ALIVE, newKey, RawStream } from '../../unit/service/raw-stream.js'
import { deliver, frameOf, streamByHand } from '../../unit/service/stream-by-hand.js'

/** Refused by the front end itself. Ten bytes, with a reply of about sixty. */
const REFUSED = { slot: LIMITS.slotsPerSessionMax, seq: 1, operation: CANCEL }
const PER_FRAME = 20_000
/** They exceed the backlog, so the connection is paused. */
const FRAMES = 24

describe('a client that reads slowly', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  it('is not read from meanwhile, does not disturb others, and gets every reply when it reads again', async () => {
    const other = await RawStream.attach(node.client)
    const slow = await RawStream.attach(node.client)
    slow.pause()
    const frame = { hello: undefined, requests: Array<typeof REFUSED>(PER_FRAME).fill(REFUSED) }
    for (let k = 1; k <= FRAMES; k++) {
      slow.send(frame)
      assert.equal(await other.answerTo(0, k, KEEP_ALIVE), 'renewed')
    }
    slow.resume()
    const replies = (): number => slow.frames.reduce((sum, { replies: answers }) => sum + answers.length, 0)
    await until(() => replies() === FRAMES * PER_FRAME || slow.ending !== undefined, 60_000)
    assert.equal(slow.ending, undefined)
    assert.ok(
      slow.frames.every((read) => AttachResponse.encode(read).finish().length < 256 * 1024),
      'no frame takes long to encode',
    )
    slow.close()
  })

  it('does not keep the node from stopping', async () => {
    const slow = await RawStream.attach(node.client)
    slow.pause()
    slow.send({ hello: undefined, requests: Array<typeof REFUSED>(PER_FRAME).fill(REFUSED) })
    const other = await RawStream.attach(node.client)
    await node.stopNode()
    assert.equal((await other.end()).code, 'STOPPING')
    slow.resume()
    assert.equal((await slow.end()).status === 'OK', false)
  })
})

describe('stored results that are large together', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  it('all reach a client that requests them at once', async () => {
    await using writer = await connect(node.address)
    await using reader = await connect(node.address)
    const keys = Array.from({ length: 1_200 }, (_, k) => `result/${k}`)
    const results = keys.map((key) => key.padEnd(15_000, '.'))
    await Promise.all(keys.map((key, k) => writer.once(key, () => results[k], { ttl: '1h' })))
    const nodeBefore = reader.session.nodeId
    const found = await Promise.all(
      keys.map((key) =>
        reader.once(key, () => assert.fail('the work has been done'), { ttl: '1h', waitMs: 30_000 }),
      ),
    )
    assert.deepEqual(found, results)
    assert.equal(reader.session.nodeId, nodeBefore)
  })
})

describe('a stream whose client reads nothing', () => {
  /** Sends requests until the stream keeps their credit. Returns how many. */
  async function fill(node: HandDrivenNode, { state, send }): Promise<number> {
    let asked = 0
    for (; state.held === 0; asked += 10_000) {
      assert.ok(asked < 100_000, 'it keeps the credit')
      send(frameOf(Array<NumberedRequest>(10_000).fill(REFUSED)))
      await node.clock.pass(10)
    }
    return asked
  }

  it('continues when the client reads again, and loses no reply', async () => {
    const node = await HandDrivenNode.leading()
    const { state, send, take, answers } = await streamByHand(node)
    const asked = await fill(node, { state, send })
    for (let k = 0; k < 100_000 && answers() < asked; k++) await take()
    assert.equal(answers(), asked)
    assert.equal(state.held, 0)
  })

  it('is ended after ten seconds', async () => {
    const node = await HandDrivenNode.leading()
    const { state, send } = await streamByHand(node)
    await fill(node, { state, send })
    await node.clock.pass(11_000)
    assert.equal(state.held, 0)
    assert.equal(state.ending?.code, 'BUSY')
    assert.match(state.ending?.message ?? '', /bytes unread for 10000 ms; read faster/)
  })

  it('is ended in a turn of its own if its time is over together with that of others', async () => {
    const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
    const streams = []
    for (let k = 0; k < 20; k++) streams.push(await streamByHand(node))
    // The reply is never taken, so the end of the stream waits.
    for (const { send } of streams) send(frameOf([REFUSED]))
    await node.clock.pass(1_000)
    node.servedClients.onRestored()
    await node.clock.pass(1_000)
    node.clock.stall(11_000)
    await node.clock.nextTurn()
    const states = streams.map(({ state }) => state)
    const ended = (): number => states.filter(({ ending }) => ending !== undefined).length
    assert.ok(ended() <= 2, `${ended()} in one turn`)
    await node.clock.pass(1_000)
    assert.equal(ended(), streams.length)
  })

  it('is ended when its notices fill the node, but not while the entry is applied', async () => {
    const node = await HandDrivenNode.leading()
    const states: { ending?: RefusalError | undefined }[] = []
    for (let k = 0; k < 4; k++) states.push((await streamByHand(node)).state)
    const note = 'n'.repeat(LIMITS.labelBytesMax)
    for (let token = 1; token <= 25_000; token++) {
      const notice = { kind: 'lost', token, note } as const
      node.attachments.onEvents(states.map((_, k) => ({ kind: 'noticed', session: k + 1, notice })))
    }
    assert.ok(states.every(({ ending }) => ending === undefined))
    await node.clock.turn()
    const ended = states.filter(({ ending }) => /unread while more notices came/.test(ending?.message ?? ''))
    assert.equal(ended.length, 1)
  })

  it('is not ended again for its notices if it is refused meanwhile', async () => {
    const node = await HandDrivenNode.leading()
    const { stream, state } = await streamByHand(node)
    for (let token = 1; token <= 270_000; token++)
      node.attachments.onEvents([{ kind: 'noticed', session: 1, notice: { kind: 'lost', token, note: '' } }])
    stream.refuse(new RefusalError('STOPPING', 'this node stops'))
    await node.clock.pass(11_000)
    assert.equal(state.ending?.code, 'STOPPING')
  })

  it('gets the losses of its session in a step of its own, because one entry can welcome a thousand streams', async (t) => {
    const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
    const sessions = Array.from({ length: 20 }, (_, k) => ({ id: 1 + k, key: 7 + k }))
    for (const { id, key } of sessions) {
      const claim = { key, names: [`${id}`] }
      const steal = acquire(id, { ...claim, slot: 1, options: options({ steal: true }) })
      node.submit(open(key, 60_000), acquire(id, { ...claim, slot: 0 }), steal)
      await node.clock.pass(10)
    }
    node.diskStalled = true
    for (const session of sessions) await streamByHand(node, 5, session)
    const { mock } = t.mock.method(Outgoing.prototype, 'notice')
    node.diskStalled = false
    await node.sync()
    assert.ok(mock.callCount() <= 2, `${mock.callCount()} with the welcomes`)
    await node.clock.pass(100)
    assert.equal(mock.callCount(), 20)
  })

  it('gets no more large grants than the node can buffer', async () => {
    const node = await HandDrivenNode.leading()
    const { send, take, answers, sent } = await streamByHand(node)
    const claims = 5_000
    const value = { ...PLAIN_CLAIM, session: undefined, slot: 0, seq: 0, names: ['held'] }
    send(
      frameOf(
        Array.from({ length: claims + 1 }, (_, slot) => ({
          slot,
          seq: 1,
          operation: { $case: 'acquire', value },
        })),
      ),
    )
    await node.clock.pass(1_000)
    const permitNumbers = Array.from({ length: 1_024 }, (_, k) => k)
    for (let claim = 2; claim <= claims + 1; claim++) {
      const outcome = { kind: 'granted', claim, token: claim, permitNumbers } as const
      node.attachments.onEvents([{ kind: 'decided', claim, outcome }])
    }
    for (let k = 0; k < 1_000 && answers() <= claims; k++) await take()
    const refused = sent.flatMap(({ replies }) => replies.filter(({ result }) => result?.$case === 'refusal'))
    assert.equal(answers(), claims + 1)
    assert.ok(refused.length > 500 && refused.length < 1_500, `${refused.length} were refused`)
  })
})

describe('many streams', () => {
  it('are not all given the topology in the turn in which it changes', async (t) => {
    const node = await HandDrivenNode.leading()
    for (let k = 0; k < TOPOLOGIES_PER_STEP + 10; k++) await streamByHand(node, 1)
    const { mock } = t.mock.method(Outgoing.prototype, 'topology')
    changeTopology(node)
    assert.equal(mock.callCount(), TOPOLOGIES_PER_STEP)
    await node.clock.pass(100)
    assert.equal(mock.callCount(), TOPOLOGIES_PER_STEP + 10)
  })

  it('are not given the same topology again, as after each compaction of the log', async (t) => {
    const node = await HandDrivenNode.leading()
    await streamByHand(node, 1)
    const { mock } = t.mock.method(Outgoing.prototype, 'topology')
    changeTopology(node)
    node.servedClients.onMembers()
    node.servedClients.onStatus()
    await node.clock.pass(100)
    assert.equal(mock.callCount(), 1)
  })

  it('all get a topology while it changes in every turn', async (t) => {
    const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
    const streams = 2 * TOPOLOGIES_PER_STEP + 10
    for (let k = 0; k < streams; k++) await streamByHand(node, 1)
    const { mock } = t.mock.method(Outgoing.prototype, 'topology')
    for (let turns = 0; turns < 2 * streams; turns++) {
      changeTopology(node)
      await node.clock.nextTurn()
    }
    assert.equal(new Set(mock.calls.map((call) => call.this)).size, streams)
    await node.clock.pass(10_000)
    const newest = mock.calls.at(-1)!.arguments[0]
    const upToDate = mock.calls.filter((call) => call.arguments[0] === newest)
    assert.equal(new Set(upToDate.map((call) => call.this)).size, streams)
  })

  it('get the newest topology only, in slices', async () => {
    const node = await HandDrivenNode.leading({ workBudgetMs: 0 })
    const { servedClients } = node
    const frames: Uint8Array[] = []
    for (let k = 0; k < 20; k++) {
      const stream = servedClients.attach({
        connection: {},
        principal: ANONYMOUS,
        send: (frame, onWritten) => {
          frames.push(frame)
          setImmediate(onWritten)
        },
        end: () => undefined,
      })
      deliver(stream, helloOf({ id: 0, key: newKey() }))
    }
    await node.clock.pass(1_000)
    frames.length = 0
    changeTopology(node)
    changeTopology(node)
    await node.clock.turn()
    assert.ok(frames.length <= 1, 'in one turn')
    await node.clock.pass(1_000)
    assert.equal(frames.length, 20)
    assert.equal(new Set(frames).size, 1, 'it was encoded once')
  })
})

let port = 10_000

function changeTopology({ servedClients }: HandDrivenNode): void {
  const { directory } = servedClients.context
  const members = directory.members().map((member) => ({ ...member, client: `moved:${port++}` }))
  directory.members = () => members
  servedClients.onStatus()
}
