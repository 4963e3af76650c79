import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it } from 'node:test'
import { NotDoneError, type ScheduledRun, type ScheduleOptions } from '../../../src/client/index.js'
import { CronTimes } from '../../../src/platform/cron/cron-times.js'
import { testCluster } from '../../../src/testing/index.js'

const onError = (error: unknown): never => assert.fail(String(error))
const NIGHTLY = { cron: '0 2 * * *', timeZone: 'Asia/Tokyo', onError }
const DUE = new Date('2030-01-01T17:00:00.000Z')

/** A cluster two seconds before the time of the run. */
async function world(tokensFromClock = false) {
  const t = await testCluster({ nodes: 1, now: new Date(DUE.getTime() - 2_000), tokensFromClock })
  const errors: unknown[] = []
  const host = async (
    name: string,
    work: (run: ScheduledRun) => unknown,
    options: Partial<ScheduleOptions> = {},
  ) => {
    const keeper = await t.connect()
    keeper.schedule(name, { ...NIGHTLY, onError: (error) => errors.push(error), ...options }, work)
    await t.advance('100ms')
    return keeper
  }
  return { t, host, errors, [Symbol.asyncDispose]: () => t.close() }
}

describe('a cron schedule', () => {
  for (const tokensFromClock of [false, true])
    it(`runs once at its time by the clock of the test kit, with tokensFromClock ${tokensFromClock}`, async () => {
      await using w = await world(tokensFromClock)
      const runs: unknown[] = []
      for (let k = 0; k < 2; k++) await w.host('job', ({ due }) => runs.push(due))
      await w.t.advance('1500ms')
      assert.deepEqual(runs, [])
      await w.t.advance('500ms')
      assert.deepEqual(runs, [DUE])
      await w.t.advance('1m')
      assert.deepEqual([runs, w.errors], [[DUE], []])
    })

  it('takes an empty time zone, as from an unset variable, for UTC', async () => {
    await using w = await world()
    const runs: unknown[] = []
    await w.host('job', ({ due }) => runs.push(due), { cron: '0 17 * * *', timeZone: '' })
    await w.t.advance('2s')
    assert.deepEqual(runs, [DUE])
  })

  it('adds no entry to the log while it waits', async () => {
    await using w = await world()
    const keeper = await w.t.connect({ ttlMs: 600_000 })
    const entriesInTenMinutes = async (): Promise<number> => {
      await w.t.advance('1s')
      const before = (await keeper.status()).commitIndex
      await w.t.advance('10m')
      return (await keeper.status()).commitIndex - before
    }
    const without = await entriesInTenMinutes()
    for (let k = 0; k < 50; k++) keeper.schedule(`job/${k}`, NIGHTLY, assert.fail)
    // The session's own entries depend a little on when it was renewed.
    const added = (await entriesInTenMinutes()) - without
    assert.ok(added < 10, `${added} more than ${without}`)
  })

  it('reports no error if its keeper is closed while it waits, and no long wait', async () => {
    await using w = await world()
    const keeper = await w.host('job', assert.fail, { cron: '0 3 * * *' })
    keeper.onReport((report) => w.errors.push(report))
    await w.t.advance('1m')
    await keeper.close()
    assert.deepEqual(w.errors, [])
  })

  it('is taken over by another host if its own ends during a run that may repeat, with the same due time', async () => {
    await using w = await world()
    const runs: unknown[] = []
    const first = await w.host('job', ({ due }) => new Promise(() => runs.push(due)), { strict: false })
    await w.host('job', ({ due }) => runs.push(due), { strict: false })
    await w.t.advance('3s')
    w.t.freeze(first)
    await w.t.advance('30s')
    assert.deepEqual(runs, [DUE, DUE])
  })

  for (const [what, strict, errorOf, repeats] of [
    ['may repeat', false, (signal: AbortSignal) => signal.reason, true],
    ['declares that it did nothing', true, () => new NotDoneError('nothing was paid'), true],
    ['is strict', true, (signal: AbortSignal) => signal.reason, false],
  ] as const)
    it(`reports that a shutdown has aborted a run that ${what}, which is ${repeats ? '' : 'not '}repeated`, async () => {
      await using w = await world()
      const runs: unknown[] = []
      const work = async ({ due, signal }: ScheduledRun) => {
        runs.push(due)
        await once(signal, 'abort')
        throw errorOf(signal)
      }
      const first = await w.host('job', work, { strict })
      await w.host('job', ({ due }) => runs.push(due), { strict })
      await w.t.advance('3s')
      await first.close()
      await w.t.advance('1s')
      assert.deepEqual(runs, repeats ? [DUE, DUE] : [DUE])
      assert.match(
        String(w.errors[0]),
        /^KeeperClosedError: a run of "job" was aborted.* another host repeats it/,
      )
      assert.equal(/NoResultError/.test(w.errors.join()), !repeats)
    })

  it('is not repeated if its lock was taken by force', async () => {
    await using w = await world()
    let runs = 0
    const operator = await w.t.connect()
    await w.host('job', () => runs++ === 0 && operator.forceRelease('job'), { strict: false })
    await w.t.advance('1m')
    assert.equal(runs, 1)
  })

  it('skips its time while the name is held, or queues with whenLate', async () => {
    await using w = await world()
    const runs: string[] = []
    const keeper = await w.host('skips', () => runs.push('skips'))
    await w.host('queues', () => runs.push('queues'), { whenLate: 'queue' })
    const lock = await keeper.lock(['skips', 'queues'])
    await w.t.advance('5s')
    await lock.release()
    await w.t.advance('1s')
    assert.deepEqual(runs, ['queues'])
    const [heldUp, skipped] = w.errors.map(String).sort()
    assert.match(heldUp!, /^ScheduleMissedError: the run of "queues" cannot start: its name is held/)
    assert.match(
      skipped!,
      /^ScheduleMissedError: the run of "skips" at 2030-01-01T17.* was skipped: its name is held/,
    )
    assert.equal(w.errors.length, 2)
  })

  it('makes up only for the latest time that an outage has covered', async () => {
    await using w = await world()
    const runs: unknown[] = []
    await w.host('job', ({ due }) => runs.push(due), { cron: '* * * * *' })
    await w.t.killLeader()
    await w.t.advance('200s')
    await w.t.restartNodes()
    await w.t.advance('30s')
    assert.deepEqual(runs, [new Date(DUE.getTime() + 180_000)])
    assert.match(w.errors.join(), /ScheduleMissedError/)
  })

  it('does not make up for a time after an hour, and says so', async () => {
    await using w = await world()
    const runs: unknown[] = []
    await w.host('job', () => runs.push('run'))
    await w.t.killLeader()
    await w.t.advance('61m')
    await w.t.restartNodes()
    await w.t.advance('30s')
    const missed = w.errors.filter(({ name }) => name === 'ScheduleMissedError')
    assert.deepEqual([runs, missed.map(({ due }) => due)], [[], [DUE]])
  })

  it('gives a run with every no due time', async () => {
    await using w = await world()
    const runs: unknown[] = []
    const keeper = await w.t.connect()
    keeper.schedule('period', { every: '1h', onError }, ({ due }) => runs.push(due))
    await w.t.advance('1s')
    assert.deepEqual(runs, [undefined])
  })

  it('has one time on the days on which daylight saving time begins and ends', () => {
    const times = CronTimes.of('30 2 * * *', 'Europe/Berlin')
    const after = (time: string): string => new Date(times.after(Date.parse(time))).toISOString()
    assert.match(after('2030-03-30T12:00Z'), /^2030-03-31T01/)
    assert.match(after('2030-10-26T12:00Z'), /^2030-10-27T00:30/)
    for (const time of ['00:30', '01:10']) assert.match(after(`2030-10-27T${time}Z`), /^2030-10-28T01:30/)
  })

  it('refuses what another scheduler would read differently, and gives the spelling to use', async () => {
    await using w = await world()
    const keeper = await w.t.connect()
    for (const [cron, timeZone, spelling] of [
      ['0 12 * * ? *', 'UTC', "give '0 12 * * *'"],
      ['15 10 ? * 2-6 *', 'UTC', "give '15 10 * * MON-FRI'"],
      ['? 12 * * *', 'UTC', "give '* 12 * * *'"],
      ['0 0 12 ? * 6#3', 'UTC', "'0 0 12 ? * FRI#3' if it is from Quartz, or '0 0 12 ? * SAT#3' if"],
      ['0 2 * * *', 'BST', "'Europe/London'"],
      ['0 2 * * *', 'est', "'America/New_York'"],
      ['0 2 * * *', 'CEST', "'Europe/Berlin'"],
      ['0 2 * * *', 'AST', 'give your place'],
    ])
      assert.throws(
        () => keeper.schedule('x', { cron, timeZone, onError }, onError),
        (error) => error.code === 'INVALID' && error.message.includes(spelling),
        cron,
      )
    for (const cron of ['0 0 12 1 * ?', '0 0 12 ? * FRI#2', '0 12 ? * MON-FRI', '0 12 * * 1-5'])
      for (const timeZone of ['GMT', 'utc', 'Japan']) assert.ok(CronTimes.of(cron, timeZone).after(0) > 0)
  })

  it('accepts a short name of a zone that has one meaning, and follows its summer time', () => {
    const hourIn = (zone: string): number =>
      new Date(CronTimes.of('0 12 * * *', zone).after(Date.UTC(2030, 6, 1))).getUTCHours()
    assert.deepEqual(['WET', 'CET', 'EET', 'HST', 'PRC', 'UCT'].map(hourIn), [11, 10, 9, 22, 4, 12])
  })

  it('runs on the days that match either day field, even if one has a step', () => {
    const times = CronTimes.of('0 0 */2 * 1', 'UTC')
    const dayAfter = (day: number): number => new Date(times.after(Date.UTC(2030, 0, day))).getUTCDate()
    assert.deepEqual([11, 13, 14, 15].map(dayAfter), [13, 14, 15, 17])
  })

  it('refuses times that make no sense', async () => {
    await using w = await world()
    const keeper = await w.t.connect()
    const crons = ['nightly', '0 25 * * *', '0 0 30 2 *', '2099-01-01T00:00:00', 5 as never].map((cron) => ({
      cron,
    }))
    for (const wrong of [
      ...crons,
      { timeZone: 'Mars/Olympus' },
      { every: 5 },
      { onError: undefined as never },
    ])
      assert.throws(() => keeper.schedule('x', { ...NIGHTLY, ...wrong }, onError), { code: 'INVALID' })
  })
})
