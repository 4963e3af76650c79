/** Random logs in which runs, operators and clients of 0.9.0 meet on one key, among all other commands. */
import type { Acquire, RequestId } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import fc from '../../support/fast-check.js'
import { EXCLUSIVE, options } from './commands.js'
import { among, entriesWith, ofSession, requester, requestOf, rests, type Wish, wish } from './stories.js'
import { isHeld } from './twin-names.js'

const KEY = 'k'
const pick = fc.nat(1_000)
const run = fc.integer({ min: 1, max: 4 })
const fingerprint = fc.constantFrom('work', 'work', 'work', '', '', 'other')
const result = fc.constantFrom('paid', 'paid', 'x'.repeat(100), '', undefined, undefined)

function claim(request: RequestId, name: string, rest: Partial<Acquire>): Acquire {
  const usual = { mode: EXCLUSIVE, waitMs: undefined, label: '', data: '', options: options({}) }
  return { op: 'acquire', ...request, names: [name], ...usual, ...rest }
}

const runs = fc
  .record({
    by: requester,
    name: fc.constantFrom(...Array(15).fill(KEY), 'k/undefined'),
    run,
    rests,
    fingerprint,
    isAgain: fc.constantFrom(false, false, true),
    repeatable: fc.constantFrom(false, false, true),
    description: fc.constantFrom('', 'order 17'),
    ttlMs: fc.constantFrom(60, 300, 1_000),
    waitMs: fc.constantFrom(undefined, undefined, 0, 100),
  })
  .map(
    ({ by, name, rests, fingerprint, isAgain, waitMs, ...work }): Wish =>
      (twin) => {
        const holder = isAgain ? twin.holders(KEY)[0] : undefined
        return claim(requestOf(ofSession(by, holder, twin), twin), name, {
          waitMs,
          options: options({ ...rests, fingerprint }),
          work: { ...work, run: holder?.work?.run ?? work.run },
        })
      },
  )

const finishes = fc
  .record({
    by: requester,
    run,
    isOwn: fc.constantFrom(true, true, false),
    result: fc.oneof({ weight: 5, arbitrary: result }, { weight: 1, arbitrary: fc.constant('(unknown)') }),
    ttlMs: fc.constantFrom(0, 60, 300),
    after: fc.constantFrom(0, 0, 0, 0, 1, 2),
    repeatable: fc.boolean(),
    fingerprint,
  })
  .map(
    ({ by, isOwn, after, ...it }): Wish =>
      (twin) => {
        const request = requestOf(by, twin)
        const known = twin.holders(KEY)[0]?.work ?? twin.found(KEY, 'storedResult')
        return {
          op: 'finish',
          failed: false,
          exitCode: undefined,
          ...request,
          ...it,
          name: KEY,
          run: (isOwn && known?.run) || it.run,
          notDone: it.result === undefined,
          repeatable: it.repeatable && it.ttlMs > 0,
          afterSession: after === request.session ? 0 : after,
        }
      },
  )

const settles = fc.record({ by: requester, result, ttlMs: fc.constantFrom(0, 0, 60), pick }).map(
  ({ by, pick, ...it }): Wish =>
    (twin) => ({
      op: 'settle',
      ...requestOf(by, twin),
      ...it,
      name: KEY,
      note: '',
      notDone: it.result === undefined,
      token: [0, 0, 1, twin.found(KEY, 'storedResult')?.token ?? 0][pick % 4]!,
    }),
)

const losses = fc.record({ by: requester, name: fc.constantFrom(KEY, KEY, `${KEY}#running`) }).map(
  ({ by, name }): Wish =>
    (twin) => ({ op: 'forceRelease', ...requestOf(by, twin), name, token: 0, note: '' }),
)

/** The steps of the recipe of 0.9.0, in any order. */
const oldSteps = fc.record({ by: requester, step: fc.nat(5), pick }).map(
  ({ by, step, pick }): Wish =>
    (twin) => {
      const request = requestOf(by, twin)
      const settlement = { options: options({ fingerprint: '(settlement)' }), waitMs: 0 }
      const held = among(
        twin.claims.filter((each) => isHeld(each) && each.names[0]!.startsWith(KEY)),
        pick,
      )
      if (step === 0)
        return claim(request, `${KEY}#running`, { waitMs: 0, options: options({ lockDelayMs: 200 }) })
      if (step === 1) return claim(request, KEY, { options: options({ fingerprint: 'work', priority: 255 }) })
      if (step === 2 && pick % 4 === 0) return claim(request, `${KEY}#settled`, settlement)
      if (step === 2 || held === undefined)
        return claim(request, `${KEY}#not-done-${twin.found(KEY, 'storedResult')?.token ?? 0}`, settlement)
      const text = held.names[0] === KEY ? '(unknown)' : 'true'
      return {
        op: 'release',
        ...requestOf(ofSession(by, held, twin), twin),
        token: held.token!,
        successor: 0,
        cooldownMs: held.options.fingerprint === undefined && pick % 2 === 0 ? 200 : 0,
        result: held.options.fingerprint === undefined ? undefined : { result: text, resultTtlMs: 300 },
      }
    },
)

const forgets = fc.record({ pick, withSettlement: fc.boolean() }).map(
  ({ pick, withSettlement }): Wish =>
    (twin) => ({
      op: 'forgetResults',
      keys: withSettlement ? [KEY, `${KEY}#settled`] : [KEY],
      upTo: Math.max(1, twin.ids - (pick % 3)),
      by: DEFAULT_PRINCIPAL,
    }),
)

const onceWish = fc.oneof(
  { weight: 8, arbitrary: runs },
  { weight: 4, arbitrary: finishes },
  { weight: 2, arbitrary: settles },
  { weight: 2, arbitrary: losses },
  { weight: 1, arbitrary: forgets },
  { weight: 6, arbitrary: oldSteps },
  { weight: 6, arbitrary: wish },
)

const step = fc.record({
  afterMs: fc.constantFrom(0, 0, 1, 50, 100, 300),
  wishes: fc.array(onceWish, { maxLength: 8 }),
})

export const onceEntriesWith = (workMax: number): ReturnType<typeof entriesWith> =>
  entriesWith(workMax, fc.array(step, { maxLength: 40 }), [8, 7, 7, 6])
