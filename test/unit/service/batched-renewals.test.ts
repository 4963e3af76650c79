import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { commandsOf } from '../../../src/replica/payload.js'
import { boundKey } from '../../../src/service/access/session-key.js'
import { acquire, open } from '../machine/commands.js'
import { allow, named } from '../machine/guarded-machine.js'
import { endOf, ServedNode } from './served-node.js'

/** Sessions 1 to `count` of `ann`, with TTLs of 1,001 ms and more. */
async function sessionsAt(served: ServedNode, count: number) {
  const sessions = Array.from({ length: count }, (_, k) => ({ id: k + 1, key: 101 + k }))
  await served.submit(
    ...sessions.map(({ id, key }) => ({
      ...open(boundKey(key, 'ann'), 1_000 + id),
      principal: named('ann'),
    })),
  )
  return sessions
}

function commandCount({ node }: ServedNode): number {
  return commandsOf(node.batches, 3).filter(({ op }) => op.startsWith('keepAlive')).length
}

describe('KeepAliveSessions', () => {
  it('renews a thousand sessions with one command, and no more', async () => {
    const served = await ServedNode.start()
    const sessions = await sessionsAt(served, LIMITS.renewalsMax)
    await served.node.clock.pass(900)
    const before = commandCount(served)
    const { ttlMs } = await served.call('keepAliveSessions', { sessions })
    assert.deepEqual(
      ttlMs,
      sessions.map(({ id }) => 1_000 + id),
    )
    assert.equal(commandCount(served) - before, 1)
    await served.node.clock.pass(900)
    assert.equal(served.node.machine.sessions.openCount, sessions.length)
    assert.equal(
      await endOf(served.call('keepAliveSessions', { sessions: [...sessions, sessions[0]!] })),
      'LIMIT',
    )
    assert.equal(await endOf(served.call('keepAliveSessions', { sessions: [] })), 'INVALID')
  })

  it('renews only the open sessions of its user', async () => {
    const served = await ServedNode.start()
    const [first, second] = await sessionsAt(served, 2)
    await served.submit({ op: 'closeSession', session: 2, key: boundKey(102, 'ann') })
    const sessions = [{ id: 0, key: 0 }, first!, second!, { id: 1, key: 5 }, { id: 9, key: 5 }]
    const before = commandCount(served)
    assert.deepEqual((await served.call('keepAliveSessions', { sessions })).ttlMs, [0, 1_001, 0, 0, 0])
    assert.equal(commandCount(served) - before, 1)
    assert.deepEqual((await served.call('keepAliveSessions', { sessions: [first!] }, 'ben')).ttlMs, [0])
    const { client, result } = served.audited.at(-1)!
    assert.deepEqual([client, result], ['ben', 'SESSION_FOREIGN'])
  })

  it('gives sessions the present roles of their client, beyond its rate', async () => {
    const served = await ServedNode.start()
    const sessions = await sessionsAt(served, 2)
    await served.setRules({ ann: [allow('read', '')] }, { requestsPerSecond: 1 })
    for (const roles of [['x'], ['y'], []]) {
      await served.call('keepAliveSessions', { sessions }, 'ann', roles)
      assert.deepEqual(served.node.machine.sessions.get(2)!.principal.roles, roles)
    }
  })

  it('names the sessions that have notices', async () => {
    const served = await ServedNode.start()
    const sessions = await sessionsAt(served, 3)
    const by = (session: number) => ({ session, key: boundKey(100 + session, 'ann'), slot: 0, seq: 1 })
    await served.submit(acquire(1, { ...by(1), names: ['a'] }), acquire(3, { ...by(3), names: ['b'] }))
    await served.submit(
      { op: 'forceRelease', ...by(2), name: 'a', token: 0, note: '' },
      { op: 'requestRelease', ...by(2), slot: 1, name: 'b', token: 0, note: '' },
    )
    assert.deepEqual((await served.call('keepAliveSessions', { sessions })).idsWithNotices, [1, 3])
  })
})
