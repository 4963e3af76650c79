import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, AcquireOptions } from '../../../src/machine/commands/command.js'
import { emptyView } from '../../../src/machine/inspection/views.js'
import { UsageStatistics } from '../../../src/service/attachments/usage.js'
import { nameState } from '../../../src/service/messages/state-messages.js'
import { waitReason } from '../../../src/service/messages/wait-reason.js'
import { acquire, machineWith, options, release, SHARED } from '../machine/commands.js'

const ALL = (_: string): boolean => true
const TTL_MS = 60_000

function start(level = 7) {
  const machine = machineWith(4, level)
  let slot = 10
  const numbers = (session: number) => ({ session, key: 100 + session, slot: ++slot, seq: 1 })
  const ask = (
    session: number,
    names: string[],
    rest: Partial<Acquire> = {},
    more: Partial<AcquireOptions> = {},
  ): number => {
    const reply = machine.do(
      acquire(session, { ...numbers(session), names, options: options(more), ...rest }),
    )
    return reply.kind === 'granted' ? reply.token : 0
  }
  const why = (name: string, session?: number, isShown = ALL) => {
    const wait = machine.reasons.waitIn(name, session)
    return wait && waitReason(wait, machine, machine.at, isShown)
  }
  const store = (name: string, fingerprint: string, result: string): number => {
    const token = ask(1, [name], {}, { fingerprint })
    machine.do(release(1, token, { ...numbers(1), result: { result, resultTtlMs: TTL_MS } }))
    return token
  }
  const state = (name: string, isShown = ALL) =>
    nameState(machine.name(name) ?? emptyView(name), machine, new UsageStatistics(0), machine.at, isShown)
  return { machine, numbers, ask, why, store, state }
}

describe('the reason for a wait', () => {
  it('is that of the session that asks, also far back in the queue', () => {
    const { ask, why } = start()
    ask(1, ['a'], { mode: SHARED })
    for (let count = 0; count < 120; count++) ask(2, ['a'])
    ask(3, ['a'], { mode: SHARED })
    assert.match(why('a')!.text, /^held by .*\(session 1\) for /)
    assert.match(why('a', 3)!.text, /^queued behind .*\(session 2\)$/)
    assert.match(why('a', 4)!.text, /^held by .*\(session 1\)/)
    assert.equal(why('free', 4), undefined)
  })

  it('counts the permits of more holders than a state lists', () => {
    const { ask, why } = start()
    const permits = (count: number) => ({ mode: { kind: 'permits', permits: count, capacity: 150 } }) as const
    for (let count = 0; count < 140; count++) ask(1, ['pool'], permits(1))
    ask(1, ['pool'], permits(20))
    ask(3, ['pool'], permits(1))
    assert.match(why('pool', 1)!.text, /^held by this same program .*, and 139 others$/)
    assert.match(why('pool')!.text, /^held by .*\(session 1\)/)
    assert.equal(why('pool')!.waitsForOwnHold, false)
    assert.match(why('pool', 3)!.text, /^queued behind .*\(session 1\)$/)
  })

  it('blames the own hold of a reader only if a writer waits for that', () => {
    const { ask, why } = start()
    ask(2, ['b'])
    ask(1, ['a'], { mode: SHARED })
    ask(3, ['a', 'b'], { mode: SHARED })
    ask(1, ['a'], { mode: SHARED })
    assert.equal(why('a', 1)!.waitsForOwnHold, false)
    ask(4, ['a'], {}, { priority: 1 })
    assert.equal(why('a', 1)!.waitsForOwnHold, true)
    assert.match(why('a', 1)!.text, /session 4\), which waits because the name is held by this same program/)
  })

  it('does not blame the hold that an upgrade replaces', () => {
    const { ask, why } = start()
    const upgradeToken = ask(1, ['a'], { mode: SHARED })
    ask(2, ['a'], { mode: SHARED })
    ask(1, ['a'], {}, { upgradeToken })
    assert.match(why('a', 1)!.text, /^held by .*\(session 2\) for \w+$/)
    assert.equal(why('a', 1)!.waitsForOwnHold, false)
  })

  it('names another name of the claim only to a caller that may read it', () => {
    const { ask, why } = start()
    ask(1, ['secret'])
    ask(3, ['z'])
    ask(2, ['a', 'secret', 'z'])
    assert.equal(why('a')!.name, 'secret')
    assert.equal(why('a', 2, (name) => name !== 'secret')!.name, 'z')
    const hidden = why('a', 2, (name) => name === 'a')!
    assert.equal(hidden.name, '')
    assert.doesNotMatch(hidden.text, /secret|session/)
  })

  it('keeps the note of a suspension on one line', () => {
    const { machine, numbers, ask, why } = start()
    machine.do({ op: 'suspend', ...numbers(1), name: 'a', forMs: undefined, note: 'one\u2028"two"' })
    ask(2, ['a'])
    assert.equal(why('a')!.text, 'suspended with the note "one\\u2028\\"two\\""')
  })
})

describe('the state of a key that release 0.9.0 has stored', () => {
  const RAISE = { op: 'raiseFeatureLevel', level: 7 } as const

  it('is unknown if only its mark is left, which tells that to those who may read the key', () => {
    const { machine, ask, state } = start(6)
    ask(1, ['key#running'], {}, { lockDelayMs: TTL_MS })
    machine.do({ op: 'endSession', id: 1, by: { name: '', roles: [] } })
    machine.do(RAISE)
    assert.deepEqual([state('key').unknownKey, state('key#running').unknownKey], ['key', 'key'])
    assert.equal(state('key#running', (name) => name !== 'key').unknownKey, undefined)
  })

  it('has the newest description while it is unknown, and the result of its settlement afterwards', () => {
    const { machine, store, state } = start(6)
    const tokens = ['open', 'done', 'excused'].map((key) => store(key, 'work', '(unknown)'))
    for (const about of ['9-old', '10-order%2017']) store(`open#about-${about}`, '', '')
    store('done#settled', '(settlement)', '17')
    store(`excused#not-done-${tokens[2]}`, '(settlement)', '')
    machine.do(RAISE)
    const shown = (key: string) => [
      state(key).unknownKey,
      state(key).storedResult?.data,
      state(key).description,
    ]
    assert.deepEqual(shown('open'), ['open', '(unknown)', 'order 17'])
    assert.deepEqual(shown('done'), [undefined, '17', undefined])
    assert.deepEqual(shown('excused'), [undefined, undefined, undefined])
    assert.equal(state('open', (name) => name === 'open').description, undefined)
  })
})
