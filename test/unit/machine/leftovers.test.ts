import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Command } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { SEEN } from '../../../src/machine/keys/steps.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import {
  acquire,
  CheckedMachine,
  cancel,
  close,
  namesQuery,
  open,
  options,
  outcome,
  RAISE,
  release,
  SHARED,
} from './commands.js'
import { allow, GuardedMachine, named } from './guarded-machine.js'
import { grantLease, openAdapter, put, swap } from './key-commands.js'

const WORK_MAX = 8
/** Claims that take about ten entries to remove. */
const MANY = 100
const [LARGE, SMALL, OTHER, OPERATOR] = [1, 2, 3, 4]
const MEMBER = { kind: 'member' } as const

/** Gives each request a slot of its own. */
class Cluster extends CheckedMachine {
  #slots = 0

  constructor(level = 2) {
    super(WORK_MAX)
    const sessions = [open(101, 1_000), open(102, 1_000), open(103, 60_000), open(104, 60_000)]
    this.apply({ at: 0, commands: [{ op: 'raiseFeatureLevel', level }, ...sessions] })
  }

  claim(session: number, name: string | string[], rest: Partial<Acquire> = {}): Acquire {
    return acquire(session, { slot: this.#slots++, names: [name].flat(), ...rest })
  }

  request(session: number, rest: object): Command {
    return { session, key: 100 + session, slot: this.#slots++, seq: 1, ...rest } as Command
  }

  force(name: string): Command {
    return this.request(OPERATOR, { op: 'forceRelease', name, token: 0, note: '' })
  }

  /** In one entry. */
  all(...commands: Command[]): string[] {
    return this.apply({ at: this.at, commands }).replies.map(outcome)
  }

  many(claimOf: (k: number) => Command): void {
    this.all(...Array.from({ length: MANY }, (_, k) => claimOf(k)))
  }

  readers(name: string, session = LARGE): void {
    this.many(() => this.claim(session, name, { mode: SHARED }))
  }

  holdersOf(name: string): number[] {
    return this.name(name)?.holders.map(({ session }) => session) ?? []
  }

  /** Entries 20 ms apart, until no work is left. Returns how the waits have ended. */
  drain(): string[] {
    const entries: EntryResult[] = []
    while (this.hasWorkLeft) entries.push(this.pass(this.at + 20))
    return entries.flatMap(({ events }) =>
      events.flatMap((it) => (it.kind === 'decided' ? outcome(it.outcome) : [])),
    )
  }
}

describe('a force-release that is acknowledged', () => {
  it('has taken the name from its holder, although a large one before it in the entry is not done', () => {
    const cluster = new Cluster()
    cluster.readers('catalogue')
    cluster.all(cluster.claim(SMALL, 'single'))
    const { events } = cluster.apply({
      at: 1,
      commands: [cluster.force('catalogue'), cluster.force('single')],
    })
    assert.ok(cluster.hasWorkLeft)
    assert.ok(events.some((event) => event.kind === 'noticed' && event.session === SMALL))
  })

  it('leaves no holder in any read, also of the other names of a claim', () => {
    const cluster = new Cluster()
    cluster.many(() => cluster.claim(LARGE, ['a', 'b'], { mode: SHARED }))
    cluster.all(cluster.force('a'))
    assert.ok(cluster.claims.size > 0)
    for (const name of ['a', 'b']) {
      assert.deepEqual([cluster.name(name)!.holders, cluster.name(name)!.holderCount], [[], 0])
      assert.deepEqual([...cluster.listClaims(name, 'holders', 0, 10)!.views], [])
    }
    assert.deepEqual([...cluster.names(namesQuery('', '', 10)).views], [])
    assert.deepEqual([cluster.session(LARGE)!.claimCount, cluster.session(LARGE)!.heldCount], [0, 0])
  })

  const lateRequests: [string, (cluster: Cluster) => Command, string][] = [
    ['upgrade', (it) => it.claim(SMALL, 'door', { options: options({ upgradeToken: MANY + 1 }) }), 'INVALID'],
    ['release', () => release(SMALL, MANY + 1, { cooldownMs: 5_000 }), 'NOT_HELD'],
    ['update', (it) => it.request(SMALL, { op: 'update', token: MANY + 1, data: 'mine' }), 'NOT_HELD'],
  ]
  for (const [what, request, refusal] of lateRequests)
    it(`refuses the ${what} of a holder that is not removed yet`, () => {
      const cluster = new Cluster()
      cluster.readers('door')
      cluster.all(cluster.claim(SMALL, 'door', { mode: SHARED }))
      assert.deepEqual(cluster.all(cluster.force('door'), request(cluster)), ['done', refusal])
      cluster.drain()
      assert.equal(cluster.name('door'), undefined)
    })

  it('gives the owner of a lost claim a new token instead of the old one', () => {
    const cluster = new Cluster()
    const again = () =>
      cluster.claim(SMALL, 'door', { mode: SHARED, options: options({ owner: 'me', reentrant: true }) })
    cluster.readers('door')
    cluster.all(again(), cluster.force('door'))
    assert.deepEqual(cluster.do(again()), { kind: 'granted', claim: MANY + 2, token: MANY + 2 })
  })

  it('leaves the lock delay of a holder that cancels its acquire afterwards', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    const last = cluster.claim(SMALL, 'door', { mode: SHARED, options: options({ lockDelayMs: 500 }) })
    cluster.all(last, cluster.force('door'), cancel(SMALL, { slot: last.slot }))
    assert.equal(cluster.name('door')!.cooldownUntil, 500)
  })

  it('is not counted again by the next one, nor by a request to release', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    const ask = cluster.request(OPERATOR, { op: 'requestRelease', name: 'door', token: 0, note: '' })
    assert.deepEqual(cluster.all(cluster.force('door'), cluster.force('door'), ask), [
      'done',
      'NOT_HELD',
      'NOT_HELD',
    ])
  })

  it('lets an acquire that does not wait have the name', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    cluster.all(cluster.force('door'), cluster.claim(OTHER, 'door', { waitMs: 0 }))
    assert.deepEqual(cluster.drain(), ['granted'])
  })
})

describe('a steal from many holders', () => {
  const steal = (cluster: Cluster, session: number) =>
    cluster.claim(session, 'door', { waitMs: 0, options: options({ steal: true }) })

  it('is granted although it does not wait, and although they leave a lock delay', () => {
    const cluster = new Cluster()
    cluster.many(() =>
      cluster.claim(LARGE, 'door', { mode: SHARED, options: options({ lockDelayMs: 9_000 }) }),
    )
    cluster.all(steal(cluster, OTHER))
    assert.deepEqual(cluster.drain(), ['granted'])
  })

  it('loses the name to a later steal', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    const later = steal(cluster, OPERATOR)
    assert.deepEqual(cluster.all(steal(cluster, OTHER), later), ['queued', 'BUSY'])
    cluster.drain()
    assert.deepEqual(cluster.all(later), ['granted'])
  })
})

describe('a claim whose session is over', () => {
  it('is in no read', () => {
    const cluster = new Cluster()
    cluster.many((k) => cluster.claim(LARGE, `lock/${k}`))
    cluster.all(
      cluster.claim(OTHER, 'z'),
      cluster.claim(LARGE, 'z'),
      cluster.claim(LARGE, 'z', { mode: MEMBER }),
    )
    cluster.pass(1_000)
    const views = [...cluster.names(namesQuery('', '', 1_000)).views]
    const counts = views.map((it) => [it.name, it.holderCount, it.waiterCount, it.memberCount])
    assert.deepEqual(counts, [['z', 1, 0, 0]])
    assert.ok(cluster.hasLeftovers('z'))
  })

  it('takes no permit, although a live holder is before it', () => {
    const cluster = new Cluster()
    const permit = { mode: { kind: 'permits', permits: 1, capacity: 2 }, waitMs: 0 } as const
    cluster.many((k) => cluster.claim(LARGE, `lock/${k}`))
    cluster.all(cluster.claim(OTHER, 'pool', permit), cluster.claim(LARGE, 'pool', permit), close(LARGE))
    assert.deepEqual(cluster.all(cluster.claim(OTHER, 'pool', permit)), ['granted'])
  })

  it('does not keep a writer waiting when the last live reader releases', () => {
    const cluster = new Cluster()
    cluster.all(cluster.claim(OTHER, 'door', { mode: SHARED }))
    cluster.many((k) => cluster.claim(LARGE, `lock/${k}`))
    cluster.all(cluster.claim(LARGE, 'door', { mode: SHARED }), cluster.claim(OPERATOR, 'door'), close(LARGE))
    cluster.all(release(OTHER, 1))
    assert.deepEqual(cluster.holdersOf('door'), [OPERATOR])
  })

  it('makes no waiter time out, unless the wait limit came first', () => {
    for (const [waitMs, expected] of [
      [1_010, 'granted'],
      [990, 'TIMEOUT'],
    ] as const) {
      const cluster = new Cluster()
      cluster.readers('door')
      cluster.all(cluster.claim(OTHER, 'door', { waitMs }))
      const first = cluster
        .pass(1_020)
        .events.flatMap((it) => (it.kind === 'decided' ? outcome(it.outcome) : []))
      assert.deepEqual([...first, ...cluster.drain()], [expected])
    }
  })

  it('does not let an acquire wait that a live holder refuses', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    cluster.all(cluster.claim(OTHER, 'door', { mode: SHARED }), close(LARGE))
    assert.deepEqual(cluster.all(cluster.claim(OPERATOR, 'door', { waitMs: 0 })), ['TIMEOUT'])
  })

  it('does not decide how its name is used: the request is repeated until it is performed', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    const permit = cluster.claim(OTHER, 'door', { mode: { kind: 'permits', permits: 1, capacity: 2 } })
    assert.deepEqual(cluster.all(close(LARGE), permit), ['closed', 'BUSY'])
    cluster.drain()
    assert.deepEqual(cluster.all(permit), ['granted'])
  })

  it('makes a swap BUSY for good, because the adapter has reported it as not done (P5)', () => {
    const cluster = new Cluster(3)
    cluster.all(openAdapter(105), grantLease(5, 1, '7'))
    cluster.many(() =>
      cluster.claim(LARGE, 'door', { mode: { kind: 'permits', permits: 1, capacity: MANY } }),
    )
    const take = (seq: number) => swap(5, seq, put(SEEN.absent, { key: '7', lease: '7' }))
    assert.deepEqual(cluster.all(close(LARGE), take(2)), ['closed', 'BUSY'])
    cluster.drain()
    assert.deepEqual(cluster.all(take(2), take(3)), ['BUSY', 'swapped'])
  })

  it('has left its group before the next member joins, so a barrier does not count it', () => {
    const cluster = new Cluster()
    cluster.many((k) => cluster.claim(LARGE, `lock/${k}`))
    cluster.all(
      ...[OTHER, LARGE].map((session) => cluster.claim(session, 'gate', { mode: MEMBER })),
      close(LARGE),
    )
    const { changes } = cluster.apply({
      at: 0,
      commands: [cluster.claim(OPERATOR, 'gate', { mode: MEMBER })],
    })
    const ofGate = changes.filter(({ name }) => name === 'gate').map(({ kind }) => kind)
    assert.deepEqual(ofGate, ['left', 'granted'])
  })

  it('is not in the quota of its user, and neither is its session', () => {
    const rules = { ann: [allow('acquire', '')] }
    const machine = new GuardedMachine(rules, WORK_MAX)
    machine.quota = { ...DEFAULT_USER_QUOTA, sessions: 1, names: MANY }
    machine.setRules(rules)
    const locks = Array.from({ length: MANY }, (_, slot) => acquire(2, { slot, names: [`lock/${slot}`] }))
    const wide = acquire(3, { names: Array.from({ length: 60 }, (_, k) => `next/${k}`) })
    const reopen = { ...open(103), principal: named('ann') } as Command
    const { replies } = machine.apply({ at: 1_000, commands: [...locks, close(2), reopen, wide] })
    assert.deepEqual(replies.slice(-2).map(outcome), ['opened', 'BUSY'])
    while (machine.hasWorkLeft) machine.pass(1_000)
    assert.equal(outcome(machine.do(wide)), 'granted')
  })
})

describe('while many deadlines are due', () => {
  it('a cooldown that has passed neither refuses an acquire nor is shown', () => {
    const cluster = new Cluster()
    cluster.many((k) => cluster.claim(OTHER, `job/${k}`, { options: options({ minHoldMs: 100 }) }))
    cluster.many((k) => cluster.request(OTHER, { op: 'release', token: k + 1, successor: 0, cooldownMs: 0 }))
    cluster.pass(100)
    assert.equal(cluster.name(`job/${MANY - 1}`)!.cooldownUntil, undefined)
    assert.deepEqual(cluster.all(cluster.claim(OPERATOR, `job/${MANY - 1}`, { waitMs: 0 })), ['granted'])
  })

  it('a waiter whose limit has passed is not granted a name that is released after that', () => {
    const cluster = new Cluster()
    cluster.all(cluster.claim(OPERATOR, 'door'))
    cluster.many(() => cluster.claim(OTHER, 'door', { waitMs: 100 }))
    cluster.apply({ at: 100, commands: [release(OPERATOR, 1)] })
    assert.deepEqual([...new Set(cluster.drain())], ['TIMEOUT'])
    assert.equal(cluster.name('door'), undefined)
  })

  it('a stored result reaches all who waited for it, however soon it expires', () => {
    const cluster = new Cluster()
    const once = { options: options({ fingerprint: 'charge' }) }
    cluster.many(() => cluster.claim(OTHER, 'order', once))
    cluster.all(
      cluster.request(OTHER, {
        op: 'release',
        token: 1,
        successor: 0,
        cooldownMs: 0,
        result: { result: 'paid', resultTtlMs: 1 },
      }),
    )
    assert.deepEqual([...new Set(cluster.drain())], ['storedResult'])
    assert.equal(cluster.name('order'), undefined)
  })
})

describe('small work does not wait for large', () => {
  function withSmallSession(cluster = new Cluster()): Cluster {
    cluster.many((k) => cluster.claim(LARGE, `lock/${k}`))
    cluster.many((k) => cluster.claim(OPERATOR, `lock/${k}`))
    cluster.all(cluster.claim(SMALL, 'mine'), cluster.claim(OTHER, 'mine'))
    return cluster
  }

  it('a small session that is closed after a large one passes its lock on in the same entry', () => {
    const cluster = withSmallSession()
    cluster.all(close(LARGE), close(SMALL))
    assert.deepEqual(cluster.holdersOf('mine'), [OTHER])
  })

  it('a small session that expires with a large one passes its lock on in the same entry', () => {
    const cluster = withSmallSession()
    cluster.pass(1_000)
    assert.deepEqual(cluster.holdersOf('mine'), [OTHER])
  })

  it('a small session that level 1 has left behind a large one is next when the level rises', () => {
    const cluster = withSmallSession(new Cluster(1))
    cluster.all(close(LARGE), close(SMALL), RAISE)
    assert.deepEqual(cluster.holdersOf('mine'), [])
    cluster.pass(1)
    assert.deepEqual(cluster.holdersOf('mine'), [OTHER])
  })

  const largeWork: [string, (cluster: Cluster) => Command][] = [
    ['an eviction', (it) => it.force('read')],
    ['the grants to many readers', () => close(OPERATOR)],
  ]
  for (const [what, begin] of largeWork)
    it(`a release passes its lock on in the same entry during ${what}`, () => {
      const cluster = new Cluster()
      cluster.all(cluster.claim(SMALL, 'mine'), cluster.claim(OTHER, 'mine'))
      cluster.all(cluster.claim(OPERATOR, 'written'))
      for (const name of ['read', 'written']) cluster.readers(name)
      cluster.all(begin(cluster))
      cluster.all(release(SMALL, 1))
      assert.ok(cluster.hasWorkLeft)
      assert.deepEqual(cluster.holdersOf('mine'), [OTHER])
    })

  it('evictions take turns', () => {
    const cluster = new Cluster()
    cluster.readers('door')
    cluster.all(...Array.from({ length: WORK_MAX }, () => cluster.claim(SMALL, 'few', { mode: SHARED })))
    cluster.all(cluster.claim(OTHER, 'few'), cluster.force('door'), cluster.force('few'))
    for (const at of [1, 2]) cluster.pass(at)
    assert.ok(cluster.hasLeftovers('door'))
    assert.deepEqual(cluster.holdersOf('few'), [OTHER])
  })

  it('no entry does more than six budgets of work, however much is left', () => {
    const cluster = withSmallSession()
    cluster.readers('door', OTHER)
    const sizes = [cluster.apply({ at: 1_000, commands: [cluster.force('door')] }).changes.length]
    while (cluster.hasWorkLeft) sizes.push(cluster.pass(1_000).changes.length)
    assert.ok(Math.max(...sizes) <= 6 * WORK_MAX, sizes.join())
  })
})
