import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { emptyView } from '../../../src/machine/inspection/views.js'
import { Machine } from '../../../src/machine/machine.js'
import { acquire, EXCLUSIVE, machineWith, namesQuery, open } from './commands.js'

describe('views of the machine', () => {
  it('have the holders of a name, since when they hold it, and the waiters', () => {
    const machine = machineWith(2)
    machine.do(acquire(1, { label: 'nightly payout' }), 2_000)
    machine.do(acquire(2, { label: 'by hand' }), 3_000)
    const plain = {
      data: '',
      queueKey: '',
      owner: '',
      traceParent: '',
      priority: 0,
      holdCount: 1,
      permitNumbers: [],
      isOnce: false,
    }
    const common = { ...plain, names: ['door'], mode: EXCLUSIVE, expiresAt: 11_000 }
    const holder = {
      id: 1,
      session: 1,
      sessionLabel: 'client 101',
      label: 'nightly payout',
      token: 1,
      since: 2_000,
    }
    const waiter = {
      id: 2,
      session: 2,
      sessionLabel: 'client 102',
      label: 'by hand',
      token: undefined,
      since: 3_000,
    }
    assert.deepEqual(machine.name('door'), {
      ...emptyView('door'),
      holders: [{ ...holder, ...common }],
      holderCount: 1,
      waiters: [{ ...waiter, ...common }],
      waiterCount: 1,
    })
    assert.deepEqual(machine.session(2), {
      session: 2,
      label: 'client 102',
      user: '',
      ttlMs: 10_000,
      openedAt: 1_000,
      expiresAt: 11_000,
      claimCount: 1,
      heldCount: 0,
    })
  })

  it('have the first hundred claims, and the full count', () => {
    const machine = machineWith(1)
    for (let slot = 0; slot <= 150; slot++) machine.do(acquire(1, { slot }))
    assert.equal(machine.name('door')?.waiters.length, LIMITS.claimsShownMax)
    assert.equal(machine.name('door')?.waiterCount, 150)
    assert.equal(machine.session(1)?.claimCount, 151)
  })

  it('list sessions without looking at more than some thousand that have just expired', () => {
    const machine = new Machine(100)
    const count = LIMITS.sessionsSkippedMax + 200
    const expiring = Array.from({ length: count }, (_, k) => open(1 + k, 100))
    machine.apply({ at: 1, commands: [open(count + 1), ...expiring, open(count + 2)] })
    machine.apply({ at: 200, commands: [] })
    const first = machine.listSessions(0, 5)!
    assert.deepEqual([[...first.views].map(({ session }) => session), first.more], [[1], true])
    assert.equal(machine.listSessions(1, 5), undefined)
    while (machine.hasWorkLeft) machine.apply({ at: 200, commands: [] })
    const last = machine.listSessions(1, 5)!
    assert.deepEqual([[...last.views].length, last.more], [1, false])
  })

  it('list fewer names on a page if they are long', () => {
    const machine = machineWith(1)
    const names = Array.from({ length: 200 }, (_, i) => `${i}`.padStart(LIMITS.nameBytesMax, '0'))
    names.forEach((name, i) => {
      machine.do(acquire(1, { slot: i, names: [name] }))
    })
    const { views, more } = machine.names(namesQuery('', '', LIMITS.pageMax))
    assert.deepEqual([[...views].map(({ name }) => name), more], [names.slice(0, 111), true])
  })

  it('list names page by page in order, each once', () => {
    const machine = machineWith(1)
    const numbers = Array.from({ length: 500 }, (_, i) => (i * 263) % 500)
    const names = numbers.map((i) => `orders/${String(i).padStart(3, '0')}`)
    names.push('order', 'orders', 'payouts/1')
    names.forEach((name, i) => {
      machine.do(acquire(1, { slot: i, names: [name] }))
    })
    const listed: string[] = []
    for (let more = true; more;) {
      const page = machine.names(namesQuery('orders/', listed.at(-1) ?? '', 7))
      listed.push(...[...page.views].map((view) => view.name))
      more = page.more
    }
    assert.deepEqual(listed, names.filter((name) => name.startsWith('orders/')).sort())
    const { views, more } = machine.names(namesQuery('nobody', '', 7))
    assert.deepEqual([[...views], more], [[], false])
  })
})
