import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, PolicyRule, Principal } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { AccessQuota } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { acquire, options, outcome } from '../machine/commands.js'
import { ROOT } from '../machine/guarded-machine.js'
import { endOf, ServedNode } from './served-node.js'

const HOUR_MS = 3_600_000
const ADMIN = [ROOT.name, ROOT.roles] as const
const ANN: Principal = { name: 'ann', roles: [] }
const BOB: Principal = { name: 'bob', roles: [] }
const rule = (verb: PolicyRule['verb'], prefix = '', effect: PolicyRule['effect'] = 'allow'): PolicyRule => ({
  effect,
  verb,
  prefix,
})

/** Ann may forget the keys in `a/`, except those in `a/kept/`. */
async function twoUsers() {
  const served = await ServedNode.start()
  const { node } = served
  await served.setRules({
    ann: [rule('acquire'), rule('force', 'a/'), rule('force', 'a/kept/', 'deny')],
    bob: [rule('acquire')],
  })
  const send = async (...commands: Command[]): Promise<string[]> => {
    const replies = node.submit(...commands)
    while (replies.length < commands.length) await node.clock.pass(1)
    return replies.map(outcome)
  }
  const hostOf = async (principal: Principal) => {
    const session = node.machine.sessions.nextId
    await send({ op: 'openSession', key: 5 + session, ttlMs: HOUR_MS, label: '', principal })
    let seq = 0
    const next = () => ({ session, key: 5 + session, slot: seq % 1_000, seq: ++seq })
    const work = { run: 7, ttlMs: HOUR_MS, description: '', repeatable: false }
    const begin = (...keys: string[]) =>
      send(
        ...keys.map((key) =>
          acquire(session, { ...next(), names: [key], options: options({ fingerprint: '' }), work }),
        ),
      )
    const plain = {
      op: 'finish',
      run: 7,
      notDone: false,
      ttlMs: 0,
      afterSession: 0,
      repeatable: false,
      fingerprint: '',
    }
    const finish = (result: string, ...keys: string[]) =>
      send(...keys.map((name) => ({ ...plain, ...next(), name, result }) as Command))
    const store = async (result: string, ...keys: string[]) => {
      await begin(...keys)
      await finish(result, ...keys)
    }
    return { begin, finish, store }
  }
  const dataOf = (key: string) => node.machine.claims.queues.get(key)?.storedResult?.data
  const forget = async (prefix: string, upTo = 0, by = ANN) => {
    const counts: number[] = []
    for (let request = { prefix, after: 0, upTo, confirmed: upTo > 0 }; ;) {
      const page = await served.call('forgetResults', request, by.name, by.roles)
      counts.push(page.count)
      if (page.next === 0) return { counts, count: counts.reduce((a, b) => a + b), upTo: page.upTo }
      request = { ...request, after: page.next, upTo: page.upTo }
    }
  }
  return { served, ann: await hostOf(ANN), bob: await hostOf(BOB), dataOf, forget }
}

const keys = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, k) => `${prefix}${k}`)

describe('the quota of results', () => {
  it('has its last tenth spared for the other users, once there are any', async () => {
    const { served, ann, bob, dataOf } = await twoUsers()
    await served.call('setResultQuota', { quotaBytes: 10_000 }, ...ADMIN)
    await ann.store('x'.repeat(9_100), 'a/large')
    assert.deepEqual(await ann.begin('a/1', 'a/2'), ['granted', 'granted'])
    await bob.store('1', 'b/1')
    assert.deepEqual([await ann.begin('a/3'), await ann.begin('a/large')], [['LIMIT'], ['storedResult']])
    await ann.finish('x'.repeat(65), 'a/1')
    await ann.finish('17', 'a/2')
    await bob.store('x'.repeat(500), 'b/2')
    assert.deepEqual(['a/1', 'a/2', 'b/2'].map(dataOf), ['(done)', '17', 'x'.repeat(500)])
  })

  it('can be limited for each user of a role, and the audit log has that change', async () => {
    const { served, ann, bob, dataOf } = await twoUsers()
    const { policy, revision } = await served.call('getAccessPolicy', {}, ...ADMIN)
    policy!.roles[0]!.quota = { ...AccessQuota.decode(new Uint8Array()), resultBytes: 300 }
    await served.call('setAccessPolicy', { policy, ifRevision: revision }, ...ADMIN)
    assert.deepEqual(served.audited.at(-1)!.changes, ["+ role 'ann': resultBytes up to 300"])
    assert.deepEqual((await served.call('getAccessPolicy', {}, ...ADMIN)).policy, policy)
    await ann.store('x'.repeat(200), 'a/1', 'a/2')
    await bob.store('x'.repeat(1_000), 'b/1')
    assert.deepEqual(
      ['a/1', 'a/2', 'b/1'].map((key) => dataOf(key)!.length),
      [200, '(done)'.length, 1_000],
    )
    assert.deepEqual(await ann.begin('a/3'), ['LIMIT'])
  })

  it('is shown by user to an administrator, and other users see only themselves', async () => {
    const { served, ann, bob } = await twoUsers()
    await ann.store('1', 'a/1', 'a/2')
    await bob.store('x'.repeat(1_000), 'b/1')
    const users = [
      { user: 'bob', count: 1, usedBytes: 1_000 },
      { user: 'ann', count: 2, usedBytes: 128 },
    ]
    assert.deepEqual(await served.call('listResultUsers', {}, ...ADMIN), { users, othersHidden: false })
    assert.deepEqual(await served.call('listResultUsers', {}, 'ann'), {
      users: [users[1]],
      othersHidden: true,
    })
  })
})

describe('forgetting results', () => {
  it('deletes only the done keys that were counted, and that the caller may force', async () => {
    const { served, ann, dataOf, forget } = await twoUsers()
    await ann.store('1', 'a/1', 'a/2', 'a/kept/1', 'b/1')
    await ann.store('(unknown)', 'a/unknown')
    await ann.begin('a/running', 'a/later')
    const lines = served.audited.length
    const { count, upTo } = await forget('a/')
    assert.deepEqual([count, dataOf('a/1'), served.audited.length], [2, '1', lines])
    await ann.finish('1', 'a/later')
    assert.equal((await forget('a/', upTo)).count, 2)
    assert.partialDeepStrictEqual(served.audited.at(-1), {
      client: 'ann',
      call: 'forgetResults',
      prefix: 'a/',
      count: 2,
    })
    assert.deepEqual(['a/1', 'a/2', 'a/kept/1', 'b/1', 'a/unknown', 'a/later'].map(dataOf), [
      undefined,
      undefined,
      '1',
      '1',
      '(unknown)',
      '1',
    ])
    assert.deepEqual(await ann.finish('2', 'a/running'), ['done'])
    await ann.store('3', 'a/1')
    assert.deepEqual([(await forget('a/', upTo)).count, dataOf('a/1'), dataOf('a/running')], [0, '3', '2'])
  })

  it('takes a bounded number of keys in each entry, and fewer long ones', async () => {
    const { ann, forget } = await twoUsers()
    await ann.store('1', ...keys('a/short/', 600))
    await ann.store('1', ...keys(`a/long/${'x'.repeat(450)}`, 40))
    const { upTo } = await forget('a/')
    assert.deepEqual((await forget('a/long/', upTo)).counts, [32, 8])
    assert.deepEqual((await forget('a/', upTo)).counts, [
      LIMITS.forgottenKeysMax,
      LIMITS.forgottenKeysMax,
      88,
    ])
  })

  it('is refused without the permission, a prefix or a count', async () => {
    const { served, forget } = await twoUsers()
    const uncounted = () => served.call('forgetResults', { prefix: 'a/', after: 0, upTo: 0, confirmed: true })
    assert.deepEqual(
      [await endOf(forget('a/', 9, BOB)), await endOf(forget('', 9, ROOT)), await endOf(uncounted())],
      ['PERMISSION_DENIED', 'INVALID', 'INVALID'],
    )
  })
})
