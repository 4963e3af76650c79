/** The records of work at feature level 7. `twin.test.ts` compares their transitions with the model. */
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { acquire, close, keepAlive, machineWith, options, outcome, release } from './commands.js'

const TTL_MS = 60_000
const UNKNOWN = '(unknown)'

function start(level = 7) {
  const machine = machineWith(4, level)
  let slot = 10
  const numbers = (session) => ({ session, key: 100 + session, slot: ++slot, seq: 1 })
  const ask = (session, name, more = {}, rest = {}) =>
    machine.do(acquire(session, { ...numbers(session), names: [name], options: options(more), ...rest }))
  const run = (session, work = {}, more = {}, name = 'key') =>
    ask(
      session,
      name,
      { fingerprint: '', ...more },
      { work: { run: session, ttlMs: TTL_MS, description: '', repeatable: false, ...work } },
    )
  const finish = (session, fields) =>
    machine.do({
      op: 'finish',
      ...numbers(session),
      name: 'key',
      notDone: false,
      ttlMs: 0,
      afterSession: 0,
      repeatable: false,
      fingerprint: '',
      ...fields,
    })
  const settle = (result, ttlMs = 0) =>
    machine.do({
      op: 'settle',
      ...numbers(4),
      name: 'key',
      note: '',
      result,
      notDone: result === undefined,
      token: 0,
      ttlMs,
    })
  const store = (name, fingerprint, result) =>
    machine.do(
      release(1, ask(1, name, { fingerprint }).token, {
        ...numbers(1),
        result: { result, resultTtlMs: TTL_MS },
      }),
    )
  return { machine, ask, run, finish, settle, store }
}

describe('strict work', () => {
  it('is unknown to every caller when its session is closed, until its host records the result from another one', () => {
    const { machine, ask, run, finish } = start()
    run(1, { description: 'order 17' })
    machine.do(close(1))
    for (const reply of [run(2), run(3, { repeatable: true }), ask(3, 'key', { fingerprint: 'any' })])
      assert.equal(reply.data, UNKNOWN)
    assert.equal(machine.name('key').description, 'order 17')
    assert.equal(finish(2, { run: 2, result: 'stolen' }).count, 0)
    assert.equal(finish(2, { run: 1, result: 'paid' }).count, 1)
    assert.deepEqual([run(3).data, machine.name('key').description], ['paid', undefined])
  })

  it('keeps waiters waiting for the lock delay, and is then unknown for its whole TTL', () => {
    const { machine, run } = start()
    run(1, {}, { lockDelayMs: 500 })
    machine.do(keepAlive(2), 5_000)
    machine.pass(11_000)
    assert.equal(outcome(run(2)), 'queued')
    assert.equal(machine.pass(11_500).events[0].outcome.data, UNKNOWN)
    assert.equal(machine.name('key').storedResult.until, 11_500 + TTL_MS)
  })

  it('does not begin for a waiter that has died', () => {
    const { machine, run, finish } = start()
    run(1)
    run(2)
    finish(1, { run: 1, notDone: true })
    assert.equal(machine.name('key').holders[0].session, 2)
    machine.do(close(2))
    assert.equal(outcome(run(3)), 'granted')
  })

  it('is unknown after a restore of a backup in which it runs, unlike repeatable work', () => {
    const { machine, run } = start()
    run(1)
    run(2, { repeatable: true }, {}, 'other')
    const restored = machine.restoredCluster(0)
    assert.deepEqual([restored.name('key').storedResult.data, restored.name('other')], [UNKNOWN, undefined])
  })

  it('is refused below level 7', () => {
    assert.equal(outcome(start(6).run(1)), 'UNSUPPORTED')
  })
})

describe('the names that release 0.9.0 has stored', () => {
  const raise = (machine) => machine.do({ op: 'raiseFeatureLevel', level: 7 })

  it('make a key unknown if its host has left the mark in cooldown, until it is settled', () => {
    const { machine, ask, run, settle } = start(6)
    ask(1, 'key#running', { lockDelayMs: TTL_MS })
    machine.do({ op: 'endSession', id: 1, by: { name: '', roles: [] } })
    raise(machine)
    assert.deepEqual([run(2).data, ask(3, 'key', { fingerprint: '' }).data], [UNKNOWN, UNKNOWN])
    assert.equal(outcome(settle(undefined)), 'done')
    assert.equal(outcome(run(2)), 'granted')
  })

  it('give the result of a settlement, and let work run that was settled as not done', () => {
    for (const [suffix, expected] of [
      ['#settled', 'storedResult'],
      ['#not-done-', 'granted'],
    ]) {
      const { machine, run, store } = start(6)
      store('key', 'work', UNKNOWN)
      const { token } = machine.name('key').storedResult
      store(`key${suffix}${suffix === '#settled' ? '' : token}`, '(settlement)', '17')
      raise(machine)
      const reply = run(2)
      assert.deepEqual([reply.kind, reply.data], [expected, expected === 'granted' ? undefined : '17'])
    }
  })

  it('still give the result of a key whose id is missing, which can be settled too', () => {
    const { machine, run, store } = start(6)
    store('invoices/undefined', '', 'sent')
    raise(machine)
    assert.equal(run(2, {}, {}, 'invoices/undefined').data, 'sent')
    assert.equal(outcome(run(2, {}, {}, 'orders/undefined')), 'INVALID')
  })
})

describe('a key without an id', () => {
  const refusedAt = (level, keys) =>
    keys.filter((key) => outcome(start(level).run(1, {}, {}, key)) === 'INVALID')
  const missing = [
    'a/',
    'a:',
    'undefined',
    'a/null',
    'null',
    'a-None',
    'a_NaN',
    'a/<nil>',
    'a [object Object]',
  ]
  missing.push(
    'invoice-',
    'a/send_invoice_',
    'a/%!s(<nil>)',
    'a/Optional.empty',
    '/',
    '/orders/send-mail/',
    'a//',
  )
  missing.push('a/[object Promise]', '[object Object]/charge', 'a/<coroutine object id_of at 0x7f2c1d0e5b40>')
  const present = ['a/annull', 'a/undefined-1', 'null/17', 'a/V1StGXR8_Z5jdHi6B-my-', 'a/none', 'a/0']
  present.push('a/hernan', 'a/object 7', 'docs/undefined-behaviour/3', 'a/null/7')
  const inside = ['order/undefined/charge', 'undefined:charge', 'order:undefined/charge']
  const real = [
    'a/nan',
    'li.nan',
    'feature/fix-null',
    'm/q1x8Zk0+/',
    'https://example.com/blog/',
    '2001:db8::',
  ]
  const all = [...missing, ...present, ...inside, ...real]

  it('is refused at level 8 only if it certainly has none', () => {
    assert.deepEqual(refusedAt(8, all), [...missing, ...inside])
  })

  it('is refused at level 7 as that release has refused it', () => {
    assert.deepEqual(refusedAt(7, all), [...missing, ...real])
  })

  it('still gets the result that was stored for it at level 7', () => {
    const { machine, run, finish } = start(7)
    run(1, {}, {}, inside[0])
    finish(1, { name: inside[0], run: 1, result: 'paid' })
    machine.do({ op: 'raiseFeatureLevel', level: 8 })
    assert.equal(run(2, {}, {}, inside[0]).data, 'paid')
  })
})
