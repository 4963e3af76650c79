import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { firstTokenAt } from '../../../src/machine/cluster/founding.js'
import type { CommandReply, KeyStep, SwappedReply } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { SEEN } from '../../../src/machine/keys/steps.js'
import {
  acquire,
  CheckedMachine,
  close,
  keepAlive,
  machineWith,
  open,
  outcome,
  RAISE,
  release,
} from './commands.js'
import { allow, GuardedMachine, named } from './guarded-machine.js'
import { compare, grantLease, openAdapter, put, remove, swap } from './key-commands.js'

const DAY_MS = 24 * 60 * 60 * 1000

/** Session 1 is native, and session 2 is an adapter. */
function withAdapter() {
  const machine = machineWith(1, 3)
  machine.do(openAdapter(102))
  let seq = 0
  return {
    machine,
    swap: (...steps: KeyStep[]) => machine.do(swap(2, ++seq, ...steps)),
    grant: (lease: string, ttlMs?: number) => machine.do(grantLease(2, ++seq, lease, ttlMs)),
  }
}

function tokenOf(reply: CommandReply): number {
  if (reply.kind === 'granted') return reply.token
  assert.equal(reply.kind, 'swapped', JSON.stringify(reply))
  return (reply as SwappedReply).tokens[0]!
}

describe('a swap', () => {
  it('is refused after its deadline, as the grant of a lease is, unless it has been performed before', () => {
    const { machine } = withAdapter()
    const notAfter = machine.at
    const take = { ...swap(2, 1, put(SEEN.absent, { ttlMs: 500 })), notAfter }
    const taken = machine.do(take)
    machine.pass(notAfter + 1)
    assert.deepEqual(machine.do(take), taken)
    for (const late of [swap(2, 2, remove(tokenOf(taken))), grantLease(2, 3, '7')])
      assert.equal(outcome(machine.do({ ...late, notAfter })), 'TIMEOUT')
    assert.equal(outcome(machine.do(swap(2, 4, remove(tokenOf(taken))))), 'swapped')
  })

  it('is not performed again when its copy arrives after the key was released (P5)', () => {
    const { machine } = withAdapter()
    const take = swap(2, 1, put(SEEN.absent, { ttlMs: 500 }))
    const taken = machine.do(take)
    machine.do({ ...swap(2, 1, remove(tokenOf(taken))), slot: 1 })
    assert.deepEqual(machine.do(take), taken)
    machine.pass(machine.at + LIMITS.adapterTtlMs)
    assert.equal(outcome(machine.do(take)), 'SESSION_EXPIRED')
    assert.equal(machine.name('door'), undefined)
  })

  it('writes nothing if one of its keys has changed, or one of its writes is refused', () => {
    const { machine, swap } = withAdapter()
    machine.do(acquire(1, { names: ['b'] }))
    const first = put(SEEN.absent, { name: 'a', ttlMs: 500 })
    assert.equal(outcome(swap(first, compare(SEEN.absent, { name: 'b' }))), 'changed')
    assert.equal(outcome(swap(first, put(SEEN.absent, { name: 'c', lease: '9' }))), 'SESSION_EXPIRED')
    assert.equal(machine.name('a'), undefined)
    assert.equal(outcome(swap(first, compare(SEEN.taken, { name: 'b' }))), 'swapped')
  })

  it('gives a new holder a new token, ahead of those who wait', () => {
    const { machine, swap } = withAdapter()
    const first = tokenOf(swap(put(SEEN.absent, { ttlMs: 500 })))
    machine.do(acquire(1))
    const second = tokenOf(swap(put(first, { action: 'succeed', value: 'w' })))
    const { holders, waiterCount } = machine.name('door')!
    assert.ok(second > first)
    assert.deepEqual([holders[0]!.token, holders[0]!.expiresAt, waiterCount], [second, 1_500, 1])
    assert.deepEqual(
      [machine.keys.get('door', '')!.createRevision, machine.keys.get('door', '')!.version],
      [first, 2],
    )
  })

  for (const [what, steps] of Object.entries({
    'overwrites a name that is taken': [put(SEEN.taken, { ttlMs: 1 })],
    'removes a key that is absent': [remove(SEEN.absent)],
    'creates a key without a lifetime': [put(SEEN.absent)],
    'creates a queue key without a lease': [put(SEEN.absent, { key: 'k', ttlMs: 1 })],
    'has a TTL of more than 100,000 years': [put(SEEN.absent, { ttlMs: 36_525_000 * DAY_MS + 1 })],
    'names a key twice': [compare(SEEN.absent), put(SEEN.absent, { ttlMs: 1 })],
    'puts two keys on one name': [put(SEEN.absent, { ttlMs: 1 }), put(SEEN.absent, { key: 'k', lease: '1' })],
  }))
    it(`is invalid if it ${what}`, () => assert.equal(outcome(withAdapter().swap(...steps)), 'INVALID'))

  it('counts its keys in the quotas of their user, and the adapter session in none', () => {
    const rules = { ann: [allow('acquire', '')] }
    const machine = new GuardedMachine(rules)
    machine.quota = { ...DEFAULT_USER_QUOTA, sessions: 2 }
    machine.setRules(rules)
    machine.do(RAISE)
    machine.do(openAdapter(103, named('ann')))
    const [a, b] = ['a', 'b'].map((name) => put(SEEN.absent, { name, ttlMs: 500 }))
    assert.equal(outcome(machine.do(swap(3, 1, a!, b!))), 'LIMIT')
    const token = tokenOf(machine.do(swap(3, 2, a!)))
    assert.equal(outcome(machine.do(grantLease(3, 3, '1'))), 'LIMIT')
    assert.equal(outcome(machine.do(swap(3, 4, put(token, { name: 'a', action: 'succeed' })))), 'swapped')
  })
})

describe('the session of a single key', () => {
  it('expires at its TTL to the millisecond, and never without one (P7)', () => {
    const { machine, swap } = withAdapter()
    swap(put(SEEN.absent, { ttlMs: 1 }), put(SEEN.absent, { name: 'long', ttlMs: 31 * DAY_MS }))
    swap(put(SEEN.absent, { name: 'always', ttlMs: 0 }))
    const namesAt = (at: number) => {
      machine.pass(at)
      return ['door', 'long', 'always'].filter((name) => machine.name(name) !== undefined)
    }
    assert.deepEqual(namesAt(1_000), ['door', 'long', 'always'])
    assert.deepEqual(namesAt(1_001), ['long', 'always'])
    assert.deepEqual(namesAt(999 + 31 * DAY_MS), ['long', 'always'])
    assert.deepEqual(namesAt(1_000 + 31 * DAY_MS), ['always'])
    assert.equal(machine.nextDeadline(), undefined)
  })

  it('is not listed, can not be used by a client, and ends when an operator releases the key', () => {
    const { machine, swap } = withAdapter()
    swap(put(SEEN.absent, { ttlMs: 0 }))
    const { session, sessionLabel } = machine.name('door')!.holders[0]!
    assert.equal(sessionLabel, 'adapter')
    assert.deepEqual(
      [...machine.listSessions(0, 10)!.views].map((view) => view.session),
      [1, 2],
    )
    assert.equal(outcome(machine.do(close(session, 0))), 'SESSION_EXPIRED')
    const force = {
      op: 'forceRelease',
      session: 1,
      key: 101,
      slot: 0,
      seq: 1,
      name: 'door',
      token: 0,
      note: '',
    } as const
    assert.equal(outcome(machine.do(force)), 'done')
    assert.equal(machine.sessions.get(session), undefined)
  })
})

describe('a queue key', () => {
  it('can not be made the successor of a holder', () => {
    const { machine, swap, grant } = withAdapter()
    const token = tokenOf(machine.do(acquire(1)))
    grant('7')
    swap(put(SEEN.absent, { key: '7', lease: '7' }))
    const successor = machine.name('door')!.waiters[0]!.id
    assert.equal(outcome(machine.do(release(1, token, { successor }))), 'INVALID')
  })

  it('is found as the newest one up to any create revision', () => {
    const { machine, swap, grant } = withAdapter()
    const leases = ['1', '2', '3', '4', '5', '6']
    for (const lease of leases) {
      grant(lease)
      swap(put(SEEN.absent, { key: lease, lease }))
    }
    for (let max = 1; max <= 8; max++) {
      const { keys } = machine.keys.queue('door', { isNewestFirst: true, createRevisionMax: max, limit: 9 })
      assert.deepEqual(
        keys.map(({ key }) => key),
        leases.slice(0, max - 1).reverse(),
      )
    }
  })
})

describe('a lease', () => {
  it('is not revived by a late copy of its grant', () => {
    const { machine } = withAdapter()
    machine.do(grantLease(2, 1, '7', 100))
    machine.do(grantLease(2, 1, '7', 100), 1_100)
    assert.equal(machine.sessions.withLease('7'), undefined)
  })

  it('is not renewed once it has lost a key by force, and keeps its other keys until it expires', () => {
    const { machine, swap, grant } = withAdapter()
    grant('7')
    swap(put(SEEN.absent, { lease: '7' }), put(SEEN.absent, { name: 'other', lease: '7' }))
    assert.equal(outcome(machine.do(keepAlive(3, 102))), 'renewed')
    machine.do({
      op: 'forceRelease',
      session: 1,
      key: 101,
      slot: 0,
      seq: 1,
      name: 'door',
      token: 0,
      note: '',
    })
    assert.equal(outcome(machine.do(keepAlive(3, 102), 5_999)), 'SESSION_EXPIRED')
    assert.notEqual(machine.name('other'), undefined)
    machine.pass(6_000)
    assert.equal(machine.name('other'), undefined)
  })
})

describe('tokens (P2)', () => {
  it('are the revisions of their grants from level 3 on, and greater than those before', () => {
    const machine = machineWith(1, 2)
    // As after a migration from format 0, which may have granted more tokens than it has counted revisions.
    machine.claims.nextToken = 500
    assert.equal(tokenOf(machine.do(acquire(1))), 500)
    const commands = [
      acquire(1, { slot: 1, names: ['a'] }),
      RAISE,
      acquire(1, { slot: 2, names: ['b', 'c'] }),
    ]
    const { replies, changes } = machine.apply({ at: machine.at, commands })
    assert.deepEqual([tokenOf(replies[0]!), tokenOf(replies[2]!)], [501, 502])
    assert.deepEqual(
      changes.map(({ revision }) => revision),
      [2, 502, 503],
    )
  })

  for (const level of [1, 2, 3])
    it(`keep rising when a backup of level ${level} is restored and upgraded`, () => {
      const wallMs = 1_900_000_000_000
      const original = machineWith(1, level)
      original.do(acquire(1))
      const restored = original.restoredCluster(wallMs)
      const { replies } = restored.apply({
        at: restored.at,
        commands: [
          RAISE,
          { op: 'foundCluster', foundingId: 1, wallMs: wallMs + 1, tokensFromClock: false },
          open(101),
        ],
      })
      const { session } = replies[2] as Extract<CommandReply, { kind: 'opened' }>
      const [reply] = restored.apply({ at: restored.at, commands: [acquire(session, { key: 101 })] }).replies
      assert.ok(tokenOf(reply!) > firstTokenAt(wallMs + 1))
      assert.equal(tokenOf(reply!), restored.revision)
    })
})

it('a key outlasts 31 days from level 4 on, and expires on time', () => {
  const { machine, swap } = withAdapter()
  const long = put(SEEN.absent, { ttlMs: 60 * DAY_MS })
  assert.equal(outcome(swap(long)), 'INVALID')
  machine.do(RAISE)
  assert.equal(outcome(swap(long)), 'swapped')
  machine.pass(machine.at + 60 * DAY_MS - 1)
  assert.notEqual(machine.name('door'), undefined)
  machine.pass(machine.at + 1)
  assert.equal(machine.name('door'), undefined)
})

it('the commands of level 3 are refused below it', () => {
  const machine = new CheckedMachine()
  const batch = { op: 'keepAliveSessions', sessions: [{ session: 1, key: 101 }] } as const
  const commands = [open(101), openAdapter(102), batch, swap(1, 1, put(SEEN.absent, { ttlMs: 1 }))]
  const { replies } = machine.apply({ at: 1, commands })
  assert.deepEqual(replies.map(outcome), ['opened', 'UNSUPPORTED', 'UNSUPPORTED', 'UNSUPPORTED'])
})
