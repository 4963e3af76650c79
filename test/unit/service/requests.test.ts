import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import type { ClaimMode } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode, until } from './one-node.js'
import { operation } from './plain.js'
import { acquire, acquireNow, CANCEL, KEEP_ALIVE, newKey, RawStream, release, tokenOf } from './raw-stream.js'

describe('requests on a stream', () => {
  let node: OneNode
  let holder: RawStream
  let other: RawStream
  before(async () => {
    node = await OneNode.inline()
    holder = await RawStream.attach(node.client)
    other = await RawStream.attach(node.client)
  })
  after(() => node.stop())

  async function holders(name: string): Promise<number[]> {
    const state = (await node.call('getName', { name })).name!
    return state.holders.map(({ token }) => token)
  }

  async function waiting(name: string): Promise<number> {
    return (await node.call('getName', { name })).name!.waiterCount
  }

  it('pass a lock from one session to the next, with a greater token', async () => {
    const first = tokenOf(await holder.answerTo(1, 1, acquire('a')))
    other.ask(1, 1, acquire('a'))
    other.ask(2, 1, acquireNow('a'))
    await other.answered(2, 1, 'refused TIMEOUT')
    assert.deepEqual(other.answers(1, 1), [], 'a waiting request has no reply yet')
    assert.equal(await holder.answerTo(1, 2, release(first)), 'released')
    await other.answered(1, 1, `granted ${first + 3}`)
    assert.equal(await other.answerTo(1, 2, release(first + 3)), 'released')
  })

  it('leave nothing in the queue when their wait limit has passed', async () => {
    const token = tokenOf(await holder.answerTo(1, 3, acquire('patience')))
    assert.equal(await other.answerTo(1, 3, acquire('patience', 50)), 'refused TIMEOUT')
    assert.equal(await waiting('patience'), 0)
    assert.equal(await holder.answerTo(1, 4, release(token)), 'released')
  })

  it('do not affect the holder if they release with an old token, twice, or from another session', async () => {
    const old = tokenOf(await holder.answerTo(3, 1, acquire('guarded')))
    assert.equal(await holder.answerTo(3, 2, release(old)), 'released')
    assert.equal(await holder.answerTo(3, 2, release(old)), 'released', 'the same request: the same reply')
    assert.equal(await holder.answerTo(3, 3, release(old)), 'refused NOT_HELD', 'another request: too late')
    const token = tokenOf(await other.answerTo(3, 1, acquire('guarded')))
    assert.equal(await holder.answerTo(3, 4, release(token)), 'refused NOT_HELD', 'a stranger')
    assert.equal(await other.answerTo(3, 2, release(old)), 'refused NOT_HELD', 'an old token')
    assert.equal(await other.answerTo(3, 3, release(2 ** 40)), 'refused NOT_HELD', 'a token from the future')
    assert.equal(await other.answerTo(3, 4, release(0)), 'refused INVALID')
    assert.deepEqual(await holders('guarded'), [token])
  })

  it('are refused with CANCELLED if their cancel arrives first', async () => {
    assert.equal(await holder.answerTo(4, 1, CANCEL), 'cancelled')
    assert.equal(await holder.answerTo(4, 1, acquire('never')), 'refused CANCELLED')
    assert.deepEqual(await holders('never'), [])
  })

  it('leave the queue when they are cancelled, and both get a reply', async () => {
    const token = tokenOf(await holder.answerTo(5, 1, acquire('contended')))
    other.ask(5, 1, acquire('contended'))
    other.ask(5, 1, CANCEL)
    await other.answered(5, 1, 'cancelled')
    await other.answered(5, 1, 'refused CANCELLED')
    assert.equal(await waiting('contended'), 0)
    assert.deepEqual(await holders('contended'), [token])
  })

  it('release what was granted when they are cancelled', async () => {
    tokenOf(await holder.answerTo(6, 1, acquire('unwanted')))
    assert.equal(await holder.answerTo(6, 1, CANCEL), 'cancelled')
    assert.deepEqual(await holders('unwanted'), [])
  })

  it('find their place in the queue when they are repeated on another stream, and both streams get the grant', async () => {
    const token = tokenOf(await holder.answerTo(7, 1, acquire('queue')))
    other.ask(7, 1, acquire('queue'))
    const again = await RawStream.attach(node.client, other.session)
    again.ask(7, 1, acquire('queue'))
    assert.equal(await again.answerTo(90, 1, CANCEL), 'cancelled', 'the repeat has arrived')
    assert.equal(await waiting('queue'), 1, 'in the queue once')
    assert.equal(await holder.answerTo(7, 2, release(token)), 'released')
    await again.answered(7, 1, `granted ${token + 3}`)
    await other.answered(7, 1, `granted ${token + 3}`)
    again.close()
  })

  it('are refused with a slot out of range or a seq of 0, and the stream continues', async () => {
    const { slotsPerSessionMax } = LIMITS
    assert.equal(await holder.answerTo(slotsPerSessionMax, 1, acquire('a')), 'refused INVALID')
    assert.equal(await holder.answerTo(2 ** 32 - 1, 1, acquire('a')), 'refused INVALID')
    assert.equal(await holder.answerTo(8, 0, acquire('a')), 'refused INVALID')
    assert.match(await holder.answerTo(slotsPerSessionMax - 1, 1, acquireNow('last slot')), /^granted/)
  })

  it('are refused if their slot has moved on, or is still busy', async () => {
    assert.match(await holder.answerTo(9, 5, acquireNow('slots')), /granted/)
    assert.equal(await holder.answerTo(9, 4, acquireNow('slots')), 'refused STALE_REQUEST')
    other.ask(9, 1, acquire('slots'))
    assert.equal(await other.answerTo(9, 2, acquire('elsewhere')), 'refused INVALID')
    assert.equal(await waiting('slots'), 1)
  })

  it('are refused with UNSUPPORTED if the operation is unknown, and the stream continues', async () => {
    assert.equal(await holder.answerTo(10, 1, undefined), 'refused UNSUPPORTED')
    const ofLaterMode = operation('acquire', { names: ['later'], mode: 99 as ClaimMode })
    assert.equal(await holder.answerTo(10, 2, ofLaterMode), 'refused UNSUPPORTED')
    assert.equal(await holder.answerTo(0, 9, KEEP_ALIVE), 'renewed')
  })

  it('all get a reply if a thousand come in one frame', async () => {
    const many = await RawStream.attach(node.client, { id: 0, key: newKey() })
    const requests = Array.from({ length: 1_000 }, (_, k) => ({
      slot: k + 1,
      seq: 1,
      operation: acquireNow(`many/${k}`),
    }))
    many.send({ hello: undefined, requests })
    assert.equal(await many.answerTo(0, 1, KEEP_ALIVE), 'renewed')
    const answers = () => many.frames.flatMap((frame) => frame.replies)
    await until(() => answers().length === 1_001)
    assert.ok(requests.every(({ slot }) => /^granted/.test(many.answers(slot, 1)[0] ?? '')))
    many.close()
  })
})
