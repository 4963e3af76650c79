import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, PolicyRule } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { Machine } from '../../../src/machine/machine.js'
import { fullTest } from '../../support/full-run.js'
import {
  acquire,
  CheckedMachine,
  close,
  EXCLUSIVE,
  open,
  options,
  outcome,
  release,
  SHARED,
} from './commands.js'
import { allow, deny, GuardedMachine, NOTHING, named, ROOT } from './guarded-machine.js'

describe('access control', () => {
  it('allows everything until it is enabled, by somebody who can still change it afterwards', () => {
    const machine = new CheckedMachine()
    assert.equal(outcome(machine.do(open(101), 1_000)), 'opened')
    assert.equal(outcome(machine.do(acquire(1))), 'granted')
    const enable = { op: 'setAccessPolicy', ifRevision: 0, policy: NOTHING } as const
    assert.equal(outcome(machine.do({ ...enable, by: named('ann') })), 'INVALID')
    assert.equal(machine.access.policy.isEnabled, false)
    assert.deepEqual(machine.do({ ...enable, by: ROOT }), { kind: 'done', count: 1 })
    assert.equal(outcome(machine.do(open(102))), 'PERMISSION_DENIED')
    assert.equal(outcome(machine.do(acquire(1, { slot: 2, names: ['other'] }))), 'PERMISSION_DENIED')
  })

  it('is changed by administrators only, and no change undoes another', () => {
    const machine = new GuardedMachine({ ann: [allow('acquire', '')] })
    assert.equal(outcome(machine.setRules({}, named('ann'))), 'PERMISSION_DENIED')
    const change = { op: 'setAccessPolicy', by: ROOT, ifRevision: 1, policy: NOTHING } as const
    assert.deepEqual(machine.do(change), { kind: 'done', count: 2 })
    assert.deepEqual(machine.do(change), { kind: 'done', count: 2 }, 'repeated')
    assert.equal(outcome(machine.do({ ...change, policy: { ...NOTHING, isEnabled: false } })), 'CONFLICT')
  })

  const own = { names: ['own/1'] }
  const cases: [what: string, rules: readonly PolicyRule[], command: Command, expected: string][] = [
    ['acquires', [allow('acquire', 'own/')], acquire(2, own), 'granted'],
    ['acquires something else', [allow('acquire', 'own/')], acquire(2), 'PERMISSION_DENIED'],
    [
      'acquires two names, one of them not allowed',
      [allow('acquire', 'own/')],
      acquire(2, { names: ['own/1', 'door'] }),
      'PERMISSION_DENIED',
    ],
    [
      'is denied a part',
      [allow('acquire', ''), deny('acquire', 'own/')],
      acquire(2, own),
      'PERMISSION_DENIED',
    ],
    [
      'steals without the permission to use force',
      [allow('acquire', '')],
      acquire(2, { ...own, options: options({ steal: true }) }),
      'PERMISSION_DENIED',
    ],
    [
      'steals',
      [allow('acquire', ''), allow('force', 'own/')],
      acquire(2, { ...own, options: options({ steal: true }) }),
      'granted',
    ],
    ['suspends', [allow('force', '')], intervention('suspend', { forMs: undefined }), 'done'],
    [
      'suspends without it',
      [allow('acquire', '')],
      intervention('suspend', { forMs: undefined }),
      'PERMISSION_DENIED',
    ],
    ['resumes without it', [allow('acquire', '')], intervention('resume'), 'PERMISSION_DENIED'],
    [
      'force-releases without it',
      [allow('acquire', '')],
      intervention('forceRelease', { token: 0 }),
      'PERMISSION_DENIED',
    ],
    [
      'asks others to release without it',
      [allow('force', '')],
      intervention('requestRelease', { token: 0 }),
      'PERMISSION_DENIED',
    ],
    [
      'asks others to release',
      [allow('release-others', '')],
      intervention('requestRelease', { token: 0 }),
      'NOT_HELD',
    ],
  ]
  for (const [what, rules, command, expected] of cases)
    it(`decides when a session ${what}: ${expected}`, () => {
      assert.equal(outcome(new GuardedMachine({ ann: rules }).do(command)), expected)
    })

  it('that is revoked ends a wait at once', () => {
    const both = { ann: [allow('acquire', '')], ben: [allow('acquire', '')] }
    const machine = new GuardedMachine(both)
    assert.equal(outcome(machine.do(acquire(1))), 'granted')
    assert.equal(outcome(machine.do(acquire(2))), 'queued')
    assert.equal(outcome(machine.do(acquire(3))), 'queued')
    machine.setRules({ ...both, ann: [allow('read', '')] })
    assert.equal(outcome(machine.do(acquire(2))), 'PERMISSION_DENIED')
    machine.do(release(1, 1))
    assert.equal(machine.name('door')?.holders[0]?.session, 3)
  })

  it('that is revoked ends only as many waits in one entry as its budget allows', () => {
    const machine = new GuardedMachine({ ann: [allow('acquire', '')] }, 1)
    assert.equal(outcome(machine.do(acquire(1))), 'granted')
    for (const slot of [0, 1, 2, 3, 4]) assert.equal(outcome(machine.do(acquire(2, { slot }))), 'queued')
    machine.setRules({ ann: [] })
    const ended = Array.from({ length: 6 }, () => machine.pass(1_000).events.length)
    assert.ok(Math.max(...ended) <= 1, `${ended}`)
    assert.equal(machine.sessions.get(2)?.claims.size, 0)
  })

  it('that is revoked leaves a holder its claim, which it can only release', () => {
    const machine = new GuardedMachine({ ann: [allow('acquire', '')] })
    assert.equal(outcome(machine.do(acquire(2))), 'granted')
    machine.setRules({ ann: [allow('read', '')] })
    const update = { op: 'update', session: 2, key: 102, slot: 2, seq: 1, token: 1, data: 'new' } as const
    assert.equal(outcome(machine.do(update)), 'PERMISSION_DENIED')
    const foreign = machine.do({ ...update, session: 1, key: 101 })
    assert.equal(outcome(foreign), 'NOT_HELD')
    assert.equal(machine.name('door')?.holders[0]?.data, '')
    assert.equal(outcome(machine.do(acquire(1, { names: ['secret'] }))), 'granted')
    assert.equal(outcome(machine.do({ ...update, seq: 2, token: 2 })), 'NOT_HELD', 'no word of its name')
    assert.equal(outcome(machine.do(release(2, 1))), 'released')
  })

  it('keeps names out of the message of a deadlock that its reader may not see', () => {
    const both = [allow('acquire', '')]
    const machine = new GuardedMachine({ ann: [...both, allow('read', 'public')], ben: both })
    const by = (owner: string) => ({ options: options({ owner }) })
    machine.do(acquire(2, { slot: 0, names: ['public'], ...by('a') }))
    machine.do(acquire(3, { slot: 0, names: ['secret'], ...by('b') }))
    machine.do(acquire(3, { slot: 1, names: ['hidden'], mode: SHARED, ...by('b') }))
    machine.do(acquire(1, { slot: 0, names: ['own'], mode: EXCLUSIVE, ...by('c') }))
    assert.equal(outcome(machine.do(acquire(1, { slot: 1, names: ['secret'], ...by('c') }))), 'queued')
    assert.equal(outcome(machine.do(acquire(3, { slot: 2, names: ['public'], ...by('b') }))), 'queued')
    const refused = machine.do(acquire(2, { slot: 1, names: ['own'], ...by('a') }))
    assert.equal(outcome(refused), 'DEADLOCK')
    const { message } = refused as { message: string }
    assert.match(message, /'own'.*'public'/)
    assert.doesNotMatch(message, /secret/)
  })

  it('that is revoked ends the first wait for a free name, even if the claim also waits for another', () => {
    const all = { ann: [allow('acquire', '')], ben: [allow('acquire', '')], cat: [allow('acquire', '')] }
    const machine = new GuardedMachine(all)
    machine.do(acquire(3, { names: ['b'] }))
    assert.equal(outcome(machine.do(acquire(2, { names: ['a', 'b'] }))), 'queued')
    assert.equal(outcome(machine.do(acquire(4, { names: ['a'] }))), 'queued')
    machine.setRules({ ...all, ann: [] })
    assert.equal(machine.name('a')?.holders[0]?.session, 4)
  })

  it('is refused if its users have too many roles together', () => {
    const roles = Array.from({ length: 16 }, (_, k) => ({
      name: `${k}`,
      rules: [],
      quota: DEFAULT_USER_QUOTA,
    }))
    const outcomeWith = (count: number): string => {
      const users = Array.from({ length: count }, (_, k) => ({
        name: `${k}`,
        roles: roles.map(({ name }) => name),
      }))
      const policy = { ...NOTHING, roles, users }
      return outcome(new CheckedMachine().do({ op: 'setAccessPolicy', by: ROOT, ifRevision: 0, policy }))
    }
    assert.deepEqual([outcomeWith(500).split(' ')[0], outcomeWith(501)], ['done', 'LIMIT'])
  })

  fullTest('keeps the grant queue short if many sessions are opened again', () => {
    const users = Array.from({ length: 20 }, (_, k) => `user ${k}`)
    const machine = new GuardedMachine(
      Object.fromEntries(users.map((name) => [name, [allow('acquire', '')]])),
      4,
    )
    for (let slot = 0; slot < 50; slot++) for (const k of users.keys()) machine.do(acquire(2 + k, { slot }))
    const commands = users.map((name, k) => ({ ...open(102 + k), principal: named(name) }) as Command)
    machine.apply({ at: 1_000, commands })
    const { length } = machine.claims.grantQueue.ids
    assert.ok(length <= 100, `${length} waiters`)
  })

  it('checks fewer names in an entry if they are long', () => {
    const entriesFor = (length: number): number => {
      const machine = new GuardedMachine({ ann: [allow('acquire', '')] }, 1)
      for (let slot = 0; slot < 200; slot++)
        machine.do(acquire(2, { slot, names: [`${slot}`.padEnd(length, 'x')] }))
      machine.setRules({ ann: [] })
      let entries = 0
      for (; machine.hasWorkLeft; entries++) machine.apply({ at: 1_000, commands: [] })
      return entries
    }
    assert.ok(entriesFor(512) > 4 * entriesFor(16))
  })

  it('checks the waiters of many names over several entries, also after a restart', () => {
    const all = { ann: [allow('acquire', '')], ben: [allow('acquire', '')] }
    const machine = new GuardedMachine(all, 1)
    for (let slot = 0; slot < 60; slot++) {
      const name = `name/${String(slot).padStart(2, '0')}`
      machine.do(acquire(3, { slot, names: [name] }))
      machine.do(acquire(2, { slot, names: [name] }))
    }
    machine.setRules({ ...all, ann: [] })
    const summary = machine.beginCheckpoint()
    const records = [summary, ...machine.dirtyRecords.take(Infinity)]
    const restored = Machine.restore(
      records.map(({ key, fields }) => [key, structuredClone(fields)]),
      1,
    )
    for (const each of [machine, restored]) {
      assert.ok(each.hasWorkLeft)
      for (let entries = 0; each.hasWorkLeft; entries++) {
        assert.ok(entries < 1_000)
        each.apply({ at: 1_000, commands: [] })
      }
      assert.equal(each.sessions.get(2)?.claims.size, 0)
    }
    assert.equal(machine.digest, restored.digest)
  })

  for (const more of [
    { cooldownMs: 1_000 },
    { successor: 2 },
    { result: { result: 'forged', resultTtlMs: 1_000 } },
  ])
    it(`that is revoked leaves a holder no release with ${Object.keys(more)}`, () => {
      const all = { ann: [allow('acquire', '')], ben: [allow('acquire', '')] }
      const machine = new GuardedMachine(all)
      machine.do(acquire(2, { options: options({ fingerprint: 'work' }) }))
      machine.do(acquire(3, { options: options({ fingerprint: 'work' }) }))
      machine.setRules({ ...all, ann: [] })
      assert.equal(outcome(machine.do(release(2, 1, more))), 'PERMISSION_DENIED')
      assert.equal(outcome(machine.do(release(2, 1, { seq: 2 }))), 'released')
      assert.equal(machine.name('door')?.holders[0]?.session, 3)
    })

  it('that is revoked keeps a repeated request from a newer result', () => {
    const all = { ann: [allow('acquire', '')], ben: [allow('acquire', '')] }
    const machine = new GuardedMachine(all)
    const once = { options: options({ fingerprint: 'work' }) }
    machine.do(acquire(3, once))
    machine.do(release(3, 1, { result: { result: 'done', resultTtlMs: 1_000 } }))
    assert.equal(outcome(machine.do(acquire(2, once))), 'storedResult')
    machine.setRules({ ...all, ann: [] })
    assert.equal(outcome(machine.do(acquire(2, once))), 'PERMISSION_DENIED')
  })

  it('grants a free name at once, however many names are checked again after a change', () => {
    const all = { ann: [allow('acquire', '')], ben: [allow('acquire', '')] }
    const machine = new GuardedMachine(all, 1)
    for (let slot = 0; slot < 100; slot++) machine.do(acquire(1, { slot, names: [`a/${slot}`] }))
    machine.do(acquire(2))
    machine.do(acquire(3))
    machine.setRules({ ...all, cat: [] })
    assert.ok(machine.hasWorkLeft)
    machine.do(release(2, 101))
    assert.equal(machine.name('door')?.holders[0]?.session, 3)
  })

  it('follows the roles of a client that connects again: without any, it can still release', () => {
    const machine = new GuardedMachine({ ben: [allow('acquire', '')], pod: [allow('acquire', '')] })
    const opened = (roles: string[]) =>
      machine.do({ ...open(104), principal: { name: 'host', roles } } as Command)
    assert.deepEqual(opened(['role of pod']), { kind: 'opened', session: 4, ttlMs: 10_000 })
    machine.do(acquire(1, { names: ['b'] }))
    machine.do(acquire(4, { names: ['held'] }))
    machine.do(acquire(4, { slot: 1, names: ['a', 'b'] }))
    machine.do(acquire(2, { names: ['a'] }))
    assert.equal(outcome(opened([])), 'opened')
    assert.equal(machine.name('a')?.holders[0]?.session, 2)
    assert.equal(outcome(machine.do(release(4, 2, { slot: 2 }))), 'released')
  })

  it('refuses a policy that is too large for one message between nodes', () => {
    const name = (k: number) => `${k}${'漢'.repeat(80)}`
    const users = Array.from({ length: 2_000 }, (_, k) => ({ name: name(k), roles: [] }))
    const command = { op: 'setAccessPolicy', by: ROOT, ifRevision: 0, policy: { ...NOTHING, users } } as const
    assert.equal(outcome(new CheckedMachine().do(command, 1_000)), 'LIMIT')
  })

  it('counts only roles that the policy defines', () => {
    const machine = new GuardedMachine({ ann: [] })
    const opened = (roles: string[]) =>
      outcome(machine.do({ ...open(300), principal: { name: 'pod', roles } } as Command))
    assert.deepEqual(
      [opened(['Acme Corp']), opened(['Acme Corp', 'role of ann'])],
      ['PERMISSION_DENIED', 'opened'],
    )
  })

  it('takes the names of a steal although the user has too many waiters', () => {
    const all = { ann: [allow('acquire', ''), allow('force', '')], ben: [allow('acquire', '')] }
    const machine = new GuardedMachine(all, 1)
    for (let slot = 0; slot < 20; slot++) machine.do(acquire(3, { slot, mode: SHARED }))
    machine.do(acquire(3, { slot: 30, names: ['other'] }))
    machine.do(acquire(2, { slot: 1, names: ['other'] }))
    machine.quota = { ...DEFAULT_USER_QUOTA, waiters: 1 }
    machine.setRules(all)
    assert.equal(outcome(machine.do(acquire(2, { slot: 2, options: options({ steal: true }) }))), 'queued')
  })

  it('counts the names of an upgrade and of a reentrant claim once', () => {
    const machine = new GuardedMachine({ ann: [allow('acquire', '')] })
    machine.quota = { ...DEFAULT_USER_QUOTA, names: 1 }
    machine.setRules({ ann: [allow('acquire', '')] })
    const reentrant = { options: options({ owner: 'task', reentrant: true }) }
    assert.deepEqual(
      [
        machine.do(acquire(2, { mode: SHARED, ...reentrant })),
        machine.do(acquire(2, { slot: 1, mode: SHARED, ...reentrant })),
      ].map(outcome),
      ['granted', 'granted'],
    )
    machine.do(release(2, 1, { slot: 5 }))
    const upgrade = acquire(2, { slot: 2, options: options({ owner: 'task', upgradeToken: 1 }) })
    assert.equal(outcome(machine.do(upgrade)), 'granted')
    assert.equal(outcome(machine.do(acquire(2, { slot: 3, names: ['other'] }))), 'LIMIT')
  })

  it('counts the cooldowns and stored results of a user as its names, beyond its sessions and a restart', () => {
    const rules = { ann: [allow('acquire', '')] }
    const machine = new GuardedMachine(rules)
    machine.quota = { ...DEFAULT_USER_QUOTA, names: 2 }
    machine.setRules(rules)
    machine.do(acquire(2, { names: ['a'] }))
    machine.do(release(2, 1, { slot: 2, cooldownMs: 500 }))
    machine.do(acquire(2, { slot: 1, names: ['b'], options: options({ fingerprint: 'work' }) }))
    machine.do(release(2, 2, { slot: 3, result: { result: '', resultTtlMs: 900 } }))
    machine.do(close(2))
    const records = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Infinity)]
    const restored = Machine.restore(records.map(({ key, fields }) => [key, structuredClone(fields)]))
    const again = { ...open(103), principal: named('ann') } as Command
    for (const each of [machine, restored]) {
      const outcomesAt = (at: number, ...commands: Command[]) =>
        each.apply({ at, commands }).replies.map(outcome)
      assert.deepEqual(outcomesAt(1_499, again, acquire(3)), ['opened', 'LIMIT'])
      assert.deepEqual(outcomesAt(1_500, acquire(3, { seq: 2 })), ['granted'])
    }
  })

  it('limits what the sessions of one user have together', () => {
    const machine = new GuardedMachine({ ann: [allow('acquire', '')], ben: [allow('acquire', '')] })
    machine.quota = { ...DEFAULT_USER_QUOTA, sessions: 2, names: 4, waiters: 1 }
    machine.setRules({ ann: [allow('acquire', '')], ben: [allow('acquire', '')] })
    const opened = (key: number) => outcome(machine.do({ ...open(key), principal: named('ann') } as Command))
    assert.deepEqual([opened(201), opened(202), opened(201)], ['opened', 'LIMIT', 'opened'])
    const claim = (session: number, slot: number, ...names: string[]) => {
      const key = session === 2 ? 102 : session === 3 ? 103 : 201
      return outcome(machine.do(acquire(session, { key, slot, names })))
    }
    assert.deepEqual(
      [claim(2, 0, 'a', 'b'), claim(4, 0, 'c', 'd', 'e'), claim(4, 1, 'c')],
      ['granted', 'LIMIT', 'granted'],
    )
    assert.deepEqual(
      [claim(3, 0, 'x', 'y'), claim(3, 1, 'a'), claim(3, 2, 'b')],
      ['granted', 'queued', 'LIMIT'],
    )
    assert.equal(outcome(machine.do(release(2, 1))), 'released')
    assert.deepEqual([claim(2, 2, 'f', 'g', 'h'), claim(2, 3, 'i')], ['granted', 'LIMIT'])
    assert.equal(claim(3, 4, 'c'), 'queued', 'the one that waited was granted')
  })

  it('survives a restart, and a restore from a backup', () => {
    const machine = new GuardedMachine({ ann: [allow('acquire', 'own/')] })
    const summary = machine.beginCheckpoint()
    const records = [summary, ...machine.dirtyRecords.take(Infinity)]
    const restored = Machine.restore(records.map(({ key, fields }) => [key, structuredClone(fields)]))
    for (const each of [restored, machine.restoredCluster(1_000)]) {
      assert.deepEqual(each.access.policy, machine.access.policy)
      assert.equal(each.access.revision, 1)
    }
    const denied = restored.apply({ at: 1_000, commands: [acquire(2)] }).replies
    assert.equal(outcome(denied[0]), 'PERMISSION_DENIED')
  })
})

function intervention(op: 'suspend' | 'resume' | 'forceRelease' | 'requestRelease', rest = {}): Command {
  return { op, session: 2, key: 102, slot: 0, seq: 1, name: 'own/1', note: '', ...rest } as Command
}
