/** Random logs in which many claims end at once, so that commands meet leftovers even if the logs are short. */
import type { EntryCommands, RequestId } from '../../../src/machine/commands/command.js'
import fc from '../../support/fast-check.js'
import { acquire, RAISE } from './commands.js'
import {
  acquires,
  entriesWith,
  members,
  once,
  opens,
  permits,
  readers,
  requestOf,
  SESSIONS,
  SLOTS,
  step,
  type Wish,
  wish,
  withOptions,
} from './stories.js'
import type { Twin } from './twin.js'

/** One session asks for the same several times; then, mostly, these claims end at once, and other commands follow. */
export const crowdedStep = fc
  .record({
    afterMs: fc.constantFrom(0, 1, 20, 100),
    session: fc.nat(SESSIONS - 1),
    asked: fc.oneof(readers, readers, withOptions, permits, once, members),
    count: fc.integer({ min: 3, max: 8 }),
    end: fc.constantFrom('forceRelease', 'forceRelease', 'closeSession', 'keepAlive'),
    next: fc.constantFrom('try', 'try', 'rise', 'again'),
    others: fc.array(fc.oneof(wish, acquires, opens), { minLength: 2, maxLength: 6 }),
  })
  .map(({ afterMs, session, asked: what, count, end, next, others }) => {
    const numbers = (twin: Twin, of = session): RequestId => ({
      ...requestOf({ session: of, who: 'itself', slot: 0, turn: 'next' }, twin),
      slot: SLOTS + twin.ids,
      seq: 1,
    })
    const claim: Wish = (twin) => ({ ...acquire(0), ...numbers(twin), ...what })
    const ending: Wish = (twin) => {
      const { session: id, key } = numbers(twin)
      if (end !== 'forceRelease') return { op: end, session: id, key }
      return { op: end, ...numbers(twin), name: what.names[0]!, token: 0, note: '' }
    }
    const attempt: Wish = (twin) => ({
      ...acquire(0),
      ...numbers(twin, session + 1),
      names: what.names,
      waitMs: 0,
    })
    const again: Wish = (twin) => ({ ...acquire(0), ...numbers(twin, session + 1), ...what })
    const following = { try: attempt, rise: () => RAISE, again }[next]
    return { afterMs, wishes: [...Array.from({ length: count }, () => claim), ending, following, ...others] }
  })

export const crowdedEntriesWith = (workMax: number): fc.Arbitrary<EntryCommands[]> =>
  entriesWith(workMax, fc.array(fc.oneof(crowdedStep, step), { minLength: 4, maxLength: 14 }))
