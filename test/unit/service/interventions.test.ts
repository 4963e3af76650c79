import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import {
  ClaimMode,
  InterventionKind,
  type NameState,
  type SessionCredentials,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { type CallTypes, OneNode, until } from './one-node.js'
import { PLAIN_CLAIM, PLAIN_RELEASE } from './plain.js'

const OPERATOR = 'ann: the disk is being replaced'

describe('calls about a claim that is held', () => {
  let node: OneNode
  let mine: SessionCredentials
  let theirs: SessionCredentials
  let seq = 0
  before(async () => {
    node = await OneNode.inline()
    mine = await node.openSession()
    theirs = await node.openSession()
  })
  after(() => node.stop())

  function next(session: SessionCredentials) {
    return { session, slot: 1, seq: ++seq }
  }

  async function hold(name: string, mode = ClaimMode.EXCLUSIVE): Promise<number> {
    const { token } = await node.call('acquire', { ...PLAIN_CLAIM, ...next(mine), names: [name], mode })
    return token
  }

  async function state(name: string): Promise<NameState> {
    return (await node.call('getName', { name })).name!
  }

  async function code<C extends keyof CallTypes>(
    name: C,
    request: CallTypes[C]['request'],
  ): Promise<unknown> {
    return (await node.refusalOf(name, request)).code
  }

  it('update replaces its data once, and only for its own session', async () => {
    const token = await hold('leader')
    const update = { ...next(mine), token, data: 'at 10.0.0.1' }
    assert.deepEqual(await node.call('update', update), {})
    await node.call('update', { ...next(mine), token, data: 'at 10.0.0.2' })
    assert.equal(await code('update', update), 'STALE_REQUEST')
    assert.equal((await state('leader')).holders[0]?.data, 'at 10.0.0.2')
    assert.equal(await code('update', { ...next(theirs), token, data: 'mine' }), 'NOT_HELD')
    assert.equal(await code('update', { ...next(mine), token, data: 'x'.repeat(16 * 1024 + 1) }), 'LIMIT')
  })

  it('update has one effect when it is repeated with the same numbers', async () => {
    const token = await hold('repeated')
    const first = { ...next(mine), token, data: 'first' }
    await node.call('update', first)
    const { revision } = await state('repeated')
    assert.deepEqual(await node.call('update', first), {})
    assert.equal((await state('repeated')).revision, revision)
  })

  it('downgrade lets waiting readers in, and keeps the token', async () => {
    const token = await hold('written')
    const reading = node.call('acquire', {
      ...PLAIN_CLAIM,
      ...next(theirs),
      names: ['written'],
      mode: ClaimMode.SHARED,
    })
    await until(async () => (await state('written')).waiterCount === 1)
    const downgrade = { ...next(mine), token }
    assert.deepEqual(await node.call('downgrade', downgrade), {})
    const reader = await reading
    assert.deepEqual(await node.call('downgrade', downgrade), {}, 'repeated')
    const { holders } = await state('written')
    assert.deepEqual(
      holders.map((holder) => [holder.mode, holder.token]),
      [
        [ClaimMode.SHARED, token],
        [ClaimMode.SHARED, reader.token],
      ],
    )
    assert.equal(await code('downgrade', { ...next(mine), token }), 'INVALID')
    await node.call('release', { ...PLAIN_RELEASE, ...next(mine), token })
    assert.equal(await code('downgrade', { ...next(mine), token }), 'NOT_HELD')
  })

  it('forceRelease ends it once, counts it, and is listed in the state of the name', async () => {
    const ended = await hold('stuck')
    const waiting = node.call('acquire', { ...PLAIN_CLAIM, ...next(mine), slot: 2, names: ['stuck'] })
    await until(async () => (await state('stuck')).waiterCount === 1)
    const force = { ...next(theirs), name: 'stuck', token: 0, note: OPERATOR }
    assert.deepEqual(await node.call('forceRelease', force), { count: 1 })
    const { token } = await waiting
    assert.deepEqual(await node.call('forceRelease', force), { count: 1 })
    const { holders, interventions } = await state('stuck')
    assert.equal(holders[0]?.token, token)
    assert.deepEqual(
      interventions.map(({ agoMs, ...intervention }) => ({ ...intervention, isAgo: agoMs < 60_000 })),
      [
        {
          kind: InterventionKind.FORCE_RELEASE,
          token: ended,
          sessionId: theirs.id,
          note: OPERATOR,
          isAgo: true,
        },
      ],
    )
    const other = { ...next(theirs), name: 'stuck', token: token + 1_000, note: '' }
    assert.equal(await code('forceRelease', other), 'NOT_HELD')
    assert.equal(await code('forceRelease', { ...next(theirs), name: '', token: 0, note: '' }), 'INVALID')
  })

  it('requestRelease ends nothing, and counts the holders that were asked', async () => {
    const token = await hold('asked')
    const request = { ...next(theirs), name: 'asked', token, note: 'please' }
    assert.deepEqual(await node.call('requestRelease', request), { count: 1 })
    assert.deepEqual(await node.call('requestRelease', request), { count: 1 }, 'repeated')
    assert.equal((await state('asked')).holders[0]?.token, token)
    assert.equal(await code('requestRelease', { ...request, ...next(theirs), name: 'free' }), 'NOT_HELD')
  })

  it('suspend stops grants until resume', async () => {
    const suspend = { ...next(theirs), name: 'closed', forMs: 60_000, note: OPERATOR }
    assert.deepEqual(await node.call('suspend', suspend), { count: 0 })
    assert.deepEqual(await node.call('suspend', suspend), { count: 0 }, 'repeated')
    const { suspension } = await state('closed')
    assert.equal(suspension?.note, OPERATOR)
    assert.ok(suspension?.leftMs !== undefined && suspension.leftMs > 50_000)
    const waiting = node.call('acquire', { ...PLAIN_CLAIM, ...next(mine), slot: 3, names: ['closed'] })
    await until(async () => (await state('closed')).waiterCount === 1)
    const resume = { ...next(theirs), name: 'closed', note: 'done' }
    assert.deepEqual(await node.call('resume', resume), {})
    assert.ok((await waiting).token > 0)
    assert.deepEqual(await node.call('resume', resume), {}, 'repeated')
    assert.equal(await code('resume', { ...resume, ...next(theirs) }), 'NOT_HELD')
    await node.call('suspend', { ...suspend, ...next(theirs), forMs: 0 })
    assert.equal((await state('closed')).suspension?.leftMs, 0, 'until it is resumed')
  })

  it('all of them are refused without the key of the session', async () => {
    const numbers = { session: { id: mine.id, key: theirs.key }, slot: 9, seq: 1 }
    const intervention = { ...numbers, name: 'a', note: '' }
    for (const refused of [
      code('update', { ...numbers, token: 1, data: '' }),
      code('downgrade', { ...numbers, token: 1 }),
      code('forceRelease', { ...intervention, token: 0 }),
      code('requestRelease', { ...intervention, token: 0 }),
      code('suspend', { ...intervention, forMs: 0 }),
      code('resume', intervention),
    ])
      assert.equal(await refused, 'SESSION_FOREIGN')
  })
})
