import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Command } from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import fc from '../../support/fast-check.js'
import { acquire, open, options, outcome, RAISE, release, resize, SHARED } from './commands.js'
import { entangledClaims } from './entangled-claims.js'

const PERMIT = { mode: { kind: 'permits', permits: 1, capacity: 2 } } as const

function started() {
  const machine = new Machine()
  const apply = (...commands: Command[]) => machine.apply({ at: 1, commands })
  apply(RAISE, open(101))
  let slot = 10
  const claim = (owner: string, names: string | string[], rest: Partial<Acquire> = {}) =>
    acquire(1, { slot: slot++, names: [names].flat(), options: options({ owner }), ...rest })
  const ask = (...what: Parameters<typeof claim>) => outcome(apply(claim(...what)).replies[0])
  return { machine, apply, claim, ask }
}

function times<T>(length: number, make: (k: number) => T): T[] {
  return Array.from({ length }, (_, k) => make(k))
}

describe('a deadlock is found behind 10,000 waiters', () => {
  const CROWDS = {
    'without owners': (claim) => [claim('', 'busy')],
    'that hold another lock, and read or write': (claim, k) => [
      claim(`${k}`, `own/${k}`),
      claim(`${k}`, 'busy', k % 2 ? { mode: SHARED } : {}),
    ],
    'that wait for two names': (claim, k) => [claim(`${k}`, ['busy', `own/${k}`])],
  }
  for (const [title, crowd] of Object.entries(CROWDS))
    it(title, () => {
      const { apply, claim, ask } = started()
      const { replies } = apply(claim('', 'busy'), ...times(10_000, (k) => crowd(claim, k)).flat())
      assert.ok(
        replies.every(({ kind }) => kind !== 'refused'),
        'joining the queue takes no long search',
      )
      apply(claim('ann', 'x'), claim('bob', ['busy', 'x']))
      assert.equal(ask('ann', 'busy'), 'DEADLOCK')
    })

  it('of a semaphore, once none of its holders can go on', () => {
    const { apply, claim, ask } = started()
    apply(
      claim('ann', 'pool', PERMIT),
      claim('bob', 'pool', PERMIT),
      ...times(10_000, (k) => claim(`${k}`, 'pool', PERMIT)),
    )
    assert.equal(ask('ann', 'pool', PERMIT), 'queued')
    assert.equal(ask('bob', 'pool', PERMIT), 'DEADLOCK')
  })
})

it('an acquire is to be repeated, and never waits unchecked, when long searches have used up their budget', () => {
  const { apply, claim } = started()
  apply(
    ...times(2_001, (k) => claim(`${k}`, `link/${k}`)),
    ...times(2_000, (k) => claim(`${k}`, `link/${k + 1}`)),
  )
  const closing = times(60, () => claim('2000', 'link/0'))
  const { replies } = apply(...closing, claim('near', 'x'), claim('near', 'x'))
  assert.deepEqual([...new Set(replies.slice(0, 60).map(outcome))], ['DEADLOCK', 'BUSY'])
  assert.equal(outcome(replies.at(-1)), 'DEADLOCK')
  assert.equal(outcome(apply(closing.at(-1)).replies[0]), 'DEADLOCK')
})

describe('only a claim in a cycle is refused', () => {
  it('when readers wait next to each other', () => {
    const { apply, claim, ask } = started()
    apply(claim('', 'x'), claim('bob', 'y'), claim('ann', 'x', { mode: SHARED }), claim('ann', 'y'))
    assert.equal(ask('bob', 'x', { mode: SHARED }), 'queued')
  })

  it('when a semaphore shrinks', () => {
    const { apply, claim } = started()
    const bystanders = times(50, (k) => [
      claim(`${k}`, `own/${k}`),
      claim(k % 2 ? '' : `${k}`, 'pool', PERMIT),
    ])
    const { replies } = apply(
      claim('job', 'pool', PERMIT),
      claim('', 'pool', PERMIT),
      ...bystanders.flat(),
      claim('job', 'pool', PERMIT),
    )
    const { events } = apply(resize(1, 'pool', 1))
    assert.deepEqual(
      events.map(({ claim }) => claim),
      [replies.at(-1).claim],
    )
    assert.match(events[0].outcome.message, /'pool', held by the owner of this claim. Release 'pool' first/)
  })
})

it('all claims get their turn if each owner releases when it waits no more, also after a resize', async () => {
  const property = fc.property(entangledClaims, fc.integer({ min: 1, max: 4 }), (claims, capacity) => {
    const { machine, apply } = started()
    apply(...claims)
    const ownerless = [...machine.claims.values()].filter(({ taskPlace }) => !taskPlace).map(({ id }) => id)
    const events = [...apply(resize(1, 'pool', capacity)).events]
    for (let seq = 1; machine.claims.size > 0; seq++) {
      const done = [...machine.claims.values()].find(
        ({ token, taskPlace }) => token && !taskPlace?.task.waiting.size,
      )
      assert.ok(done, 'every holder waits')
      events.push(...apply(release(1, done.token, { seq })).events)
    }
    assert.ok(!events.some(({ claim, outcome }) => outcome.code === 'DEADLOCK' && ownerless.includes(claim)))
  })
  await fc.assert(property, { numRuns: 300 })
})
