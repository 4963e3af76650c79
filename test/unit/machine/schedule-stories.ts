/** Random logs in which hosts, old hosts, operators and a leader with a jumping clock meet on one schedule, among all other commands. */
import type { Acquire, Command, RequestId } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import fc from '../../support/fast-check.js'
import { EXCLUSIVE, options } from './commands.js'
import { among, entriesWith, ofSession, requester, requestOf, type Wish, wish } from './stories.js'
import type { Twin } from './twin.js'

const NAME = 'job'
/** The last minute of a leap day. */
const FIRST_MS = Date.UTC(2028, 1, 29, 23, 59, 58)
const run = fc.integer({ min: 1, max: 6 })
const often = (...values: number[]) => fc.constantFrom(values[0]!, values[0]!, values[0]!, ...values)
const cronOf = (number: number) => ({ cron: `cron ${number}`, timeZone: 'UTC', everyMs: 0 })

function claim(request: RequestId, name: string, rest: Partial<Acquire>): Acquire {
  const usual = { mode: EXCLUSIVE, waitMs: undefined, label: '', data: '', options: options({}) }
  return { op: 'acquire', ...request, names: [name], ...usual, ...rest }
}

const offers = fc
  .record({
    by: requester,
    time: fc.oneof(
      { weight: 10, arbitrary: often(0, 0, 1).map(cronOf) },
      { weight: 1, arbitrary: fc.nat(12).map(cronOf) },
      {
        weight: 3,
        arbitrary: fc.constantFrom(100, 400, 0).map((everyMs) => ({ cron: '', timeZone: '', everyMs })),
      },
    ),
    run,
    isAgain: fc.boolean(),
    atLeastMs: often(0, 200, 2_000),
    queues: fc.boolean(),
    repeatable: fc.boolean(),
  })
  .map(
    ({ by, time, isAgain, ...policy }): Wish =>
      (twin) => {
        const reserved = isAgain ? twin.scheduleOf(NAME)?.reserved?.offer : undefined
        const own = time.cron || time.everyMs ? {} : { atLeastMs: 200, queues: false, repeatable: false }
        const { name: _, ...offer } = reserved?.offer ?? { ...time, ...policy, ...own, name: NAME }
        return claim(requestOf(ofSession(by, reserved, twin), twin), NAME, { offer })
      },
  )

const advances = fc
  .record({
    jumpMs: often(0, 0, 0, 0, 1_000, 1_000, 4_000_000, -5_000),
    backMs: often(0, 0, 1_000, 1_000, -1_000),
    time: often(0, 0, 1),
    missed: often(0, 0, 1, 3),
    doubtMs: often(0, 5_000),
  })
  .map(
    ({ jumpMs, backMs, time, missed, doubtMs }): Wish =>
      (twin) => {
        const wallMs = (twin.clock ? twin.now.wallMs : FIRST_MS) + jumpMs
        const dueMs = wallMs - (wallMs % 1_000) - backMs
        const due = {
          dueMs,
          times: [`cron ${time} UTC`],
          firstMissedMs: missed && dueMs - 1_000 * missed,
          lastMissedMs: missed && dueMs - 1_000,
        }
        return {
          op: 'advanceSchedules',
          wallMs,
          doubtMs: twin.level >= 9 ? doubtMs : 0,
          schedules: [{ name: NAME, ...due, isAbandoned: missed === 3 }],
        }
      },
  )

function finish(request: RequestId, name: string, run: number, end: string): Command {
  const outcome = {
    result: end === 'not done' ? undefined : end,
    notDone: end === 'not done',
    failed: end === 'failed',
  }
  return {
    op: 'finish',
    ...request,
    name,
    run,
    ...outcome,
    ttlMs: 0,
    afterSession: 0,
    repeatable: false,
    fingerprint: '',
    exitCode: undefined,
    dropsResult: false,
  }
}

const finishes = fc
  .record({ by: requester, run, isLast: often(1, 0), end: fc.constantFrom('', '', 'failed', 'not done') })
  .map(
    ({ by, run, isLast, end }): Wish =>
      (twin) =>
        finish(requestOf(by, twin), NAME, (isLast && twin.scheduleOf(NAME)?.begun?.offer.run) || run, end),
  )

/** What happens to a host, or is done to the name. */
const troubles = fc.record({ by: requester, what: fc.nat(9), pick: fc.nat(100) }).map(
  ({ by, what, pick }): Wish =>
    (twin) => {
      const schedule = twin.scheduleOf(NAME)
      const host = among(
        [...twin.holders(NAME), ...(schedule ? twin.offersOf(schedule) : [])],
        what < 3 ? 0 : pick,
      )
      const request = requestOf(ofSession(by, host, twin), twin)
      const asked = twin.answers.find(({ claim }) => claim === host?.id && claim !== undefined)
      const named = { ...request, name: NAME, note: '' }
      const dueMs = twin.level >= 9 ? FIRST_MS + 100 * pick : 0
      const commands: Command[] = [
        { op: 'endSession', id: request.session, by: DEFAULT_PRINCIPAL },
        {
          op: 'release',
          ...request,
          token: host?.token ?? 1,
          successor: 0,
          cooldownMs: (pick % 2) * 100,
          result: undefined,
        },
        { op: 'forceRelease', ...named, token: 0 },
        { op: 'cancel', ...request, ...(asked && { slot: asked.slot, seq: asked.seq }) },
        { op: 'suspend', ...named, forMs: 300 },
        claim(request, NAME, { waitMs: 100, options: options({ steal: pick % 2 === 0, minHoldMs: pick }) }),
        { op: 'runSchedule', ...request, name: NAME, dueMs: 0 },
        pick % 3 === 0
          ? { op: 'forgetSchedule', ...request, name: NAME }
          : { op: 'runSchedule', ...request, name: NAME, dueMs },
        { op: 'openSession', key: 101 + (pick % 5), ttlMs: 3_000, label: '', principal: DEFAULT_PRINCIPAL },
        { op: 'keepAliveSessions', sessions: [{ session: request.session, key: request.key }] },
      ]
      return commands[what]!
    },
)

function oldKeyOf(twin: Twin, seconds: number): string {
  return `${NAME}@${new Date((twin.scheduleOf(NAME)?.lastDueMs || FIRST_MS) + 1_000 * seconds).toISOString()}`
}

const oldSteps = fc
  .record({
    by: requester,
    run,
    seconds: often(0, 1, -1),
    end: fc.constantFrom('take', 'take', '17', 'not done'),
    repeatable: fc.boolean(),
    isOnName: often(0, 0, 0, 1),
  })
  .map(
    ({ by, run, seconds, end, repeatable, isOnName }): Wish =>
      (twin) => {
        const [request, key] = [requestOf(by, twin), isOnName ? NAME : oldKeyOf(twin, seconds)]
        if (end !== 'take') return finish(request, key, twin.holders(key)[0]?.work?.run ?? run, end)
        const work = { run, ttlMs: 1_000, description: '', repeatable }
        return claim(request, key, {
          waitMs: 300,
          options: options({ fingerprint: '', lockDelayMs: 100 }),
          work,
        })
      },
  )

const scheduleWish = fc.oneof(
  { weight: 8, arbitrary: offers },
  { weight: 8, arbitrary: advances },
  { weight: 3, arbitrary: finishes },
  { weight: 4, arbitrary: troubles },
  { weight: 2, arbitrary: oldSteps },
  { weight: 3, arbitrary: wish },
)

const step = fc.record({
  afterMs: fc.constantFrom(0, 0, 1, 50, 100, 300),
  wishes: fc.array(scheduleWish, { maxLength: 8 }),
  isNewTerm: fc.nat(19).map((n) => n === 7),
})

export const scheduleEntriesWith = (workMax: number): ReturnType<typeof entriesWith> =>
  entriesWith(workMax, fc.array(step, { minLength: 10, maxLength: 60 }), [8, 8, 9])
