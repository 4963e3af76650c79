import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it } from 'node:test'
import { processPorts } from '../../../src/client/connect.js'
import {
  connectWith,
  type Keeper,
  type ScheduledRun,
  type ScheduleOptions,
} from '../../../src/client/index.js'
import { CronTimes } from '../../../src/client/primitives/schedules/cron-times.js'
import { Served, until, waiting } from './served.js'

const onError = (error: unknown): never => assert.fail(String(error))
const NIGHTLY = { cron: '0 2 * * *', timeZone: 'Asia/Tokyo', onError }
const DUE = '2030-01-01T17:00:00.000Z'
const DUE_MS = Date.parse(DUE)
const DAY_MS = 86_400_000

describe('a cron schedule', () => {
  const served = new Served()

  /** Its wall clock stands just before the time of the run, until the test sets it. */
  class Host implements AsyncDisposable {
    wallMs = DUE_MS - 10
    readonly errors: unknown[] = []
    /** The keys of the times that it has announced. */
    readonly announced: string[] = []
    keeper!: Keeper

    static async start(
      name: string,
      work: (run: ScheduledRun) => unknown,
      options: Partial<ScheduleOptions> = {},
    ): Promise<Host> {
      const host = new Host()
      const wallMs = (): number => host.wallMs
      const ports = { ...processPorts({}), wallMs }
      host.crash = () => {
        ports.connector.close()
        ports.connector.attach = () => ({ send() {}, close() {} })
      }
      host.keeper = await connectWith(ports, served.address, { ttlMs: 3_000 })
      host.keeper.onAcquire(({ names }) => names[0].endsWith('#due') && host.announced.push(names[0]))
      host.keeper.schedule(
        name,
        { ...NIGHTLY, onError: (error) => host.errors.push(error), ...options },
        work,
      )
      await host.reach(host.wallMs)
      return host
    }

    /** Resolves when it has handled that time, and waits for the next. */
    async reach(wallMs: number): Promise<void> {
      this.wallMs = wallMs
      const next = new Date(DUE_MS + (Math.floor((wallMs - DUE_MS) / DAY_MS) + 1) * DAY_MS)
      await until(() => this.announced.some((key) => key.includes(next.toISOString())))
    }

    [Symbol.asyncDispose](): Promise<void> {
      return this.keeper.close()
    }
  }

  it('reports no error if its keeper is closed while it announces a time', async () => {
    const errors: unknown[] = []
    const keeper = await served.connect()
    const closed = new Promise((resolve) => keeper.onAcquire(() => resolve(keeper.close())))
    const schedule = keeper.schedule(
      'closed',
      { ...NIGHTLY, onError: (error) => errors.push(error) },
      assert.fail,
    )
    await closed
    await schedule.stop()
    assert.deepEqual(errors, [])
  })

  it('runs once at its time, although the clock of another host gets there later', async () => {
    const runs: string[] = []
    await using ahead = await Host.start('skew', () => runs.push('ahead'))
    await using behind = await Host.start('skew', () => runs.push('behind'))
    await ahead.reach(DUE_MS - 1)
    assert.equal(runs.length, 0)
    await ahead.reach(DUE_MS)
    await behind.reach(DUE_MS)
    assert.deepEqual([runs, ahead.errors, behind.errors], [['ahead'], [], []])
  })

  it('is taken over by another host if its own ends during a run that may repeat, with the same due time', async () => {
    const runs: unknown[] = []
    await using first = await Host.start('crash', ({ due }) => new Promise(() => runs.push(due)), {
      onError: () => undefined,
      strict: false,
    })
    await using second = await Host.start('crash', ({ due }) => runs.push(due))
    first.wallMs = DUE_MS + 5
    await until(() => runs.length === 1)
    second.wallMs = DUE_MS + 60_000
    await waiting(second.keeper, `crash@${DUE}`, 1)
    first.crash()
    await until(async () => (await second.keeper.get(`crash@${DUE}`)).storedResult !== undefined)
    assert.deepEqual(runs, [new Date(DUE), new Date(DUE)])
  })

  it('reports that a shutdown has aborted a run that may repeat, which another host repeats with the same due time', async () => {
    const runs: unknown[] = []
    await using first = await Host.start(
      'shutdown',
      async ({ due, signal }) => {
        runs.push(due)
        await once(signal, 'abort')
        throw signal.reason
      },
      { strict: false },
    )
    await using second = await Host.start('shutdown', ({ due }) => runs.push(due))
    first.wallMs = DUE_MS
    await until(() => runs.length === 1)
    await first.keeper.close({ waitMs: 10_000 })
    await second.reach(DUE_MS + 1_000)
    assert.deepEqual(runs, [new Date(DUE), new Date(DUE)])
    assert.match(
      String(first.errors),
      /^KeeperClosedError: a run of "shutdown" was aborted.* another host repeats it$/,
    )
  })

  it('is not repeated by its own host if the cluster has not recorded the run', async () => {
    let runs = 0
    const operator = await served.connect()
    const work = (): unknown => runs++ === 0 && operator.forceRelease(`unrecorded@${DUE}`)
    await using host = await Host.start('unrecorded', work, { onError: () => undefined })
    host.wallMs = DUE_MS
    await until(async () => (await operator.get(`unrecorded@${DUE}`)).storedResult !== undefined)
    assert.equal(runs, 1)
  })

  it('skips its time while the name is held, or queues with whenLate', async () => {
    const runs: string[] = []
    await using skips = await Host.start('skips', () => runs.push('skips'))
    await using queues = await Host.start('queues', () => runs.push('queues'), { whenLate: 'queue' })
    const lock = await skips.keeper.lock(['skips', 'queues'])
    await skips.reach(DUE_MS)
    queues.wallMs = DUE_MS
    await waiting(skips.keeper, 'queues', 1)
    await lock.release()
    await until(async () => (await skips.keeper.get(`queues@${DUE}`)).storedResult !== undefined)
    assert.deepEqual([runs, queues.errors], [['queues'], []])
    assert.match(skips.errors.join(), /^ScheduleMissedError: .* was skipped: its lock is taken/)
  })

  it('makes up only for the latest time that it has missed, and only within an hour', async () => {
    const runs: string[] = []
    await using late = await Host.start('late', () => runs.push('late'))
    await using tooLate = await Host.start('too late', () => runs.push('too late'))
    await late.reach(DUE_MS + 3 * DAY_MS)
    await tooLate.reach(DUE_MS + DAY_MS / 24)
    assert.deepEqual([runs, late.errors], [['late'], []])
    assert.match(tooLate.errors.join(), /^ScheduleMissedError: .* within an hour/)
    assert.ok((await late.keeper.get('late@2030-01-04T17:00:00.000Z')).storedResult)
  })

  it('gives a run that makes up for several times the latest one, and a run with every none', async () => {
    const runs: unknown[] = []
    await using host = await Host.start('latest', ({ due }) => runs.push(due))
    await host.reach(DUE_MS + 3 * DAY_MS + 60_000)
    host.keeper.schedule('period', { every: '1h', onError }, ({ due }) => runs.push(due))
    await until(() => runs.length === 2)
    assert.deepEqual(runs, [new Date(DUE_MS + 3 * DAY_MS), undefined])
  })

  it('has one time on the days on which daylight saving time begins and ends', () => {
    const times = new CronTimes('30 2 * * *', 'Europe/Berlin', 0)
    const after = (time: string): string => new Date(times.after(Date.parse(time))).toISOString()
    assert.match(after('2030-03-30T12:00Z'), /^2030-03-31T01/)
    assert.match(after('2030-10-26T12:00Z'), /^2030-10-27T00:30/)
    for (const time of ['00:30', '01:10']) assert.match(after(`2030-10-27T${time}Z`), /^2030-10-28T01:30/)
  })

  it('refuses what another scheduler would read differently, and gives the spelling to use', () => {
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
        () => new CronTimes(cron, timeZone, 0),
        (error) => error.code === 'INVALID' && error.message.includes(spelling),
        cron,
      )
    for (const cron of ['0 0 12 1 * ?', '0 0 12 ? * FRI#2', '0 12 ? * MON-FRI', '0 12 * * 1-5'])
      for (const timeZone of ['GMT', 'utc', 'Japan']) assert.ok(new CronTimes(cron, timeZone, 0).after(0) > 0)
  })

  it('accepts a short name of a zone that has one meaning, and follows its summer time', () => {
    const hourIn = (zone: string): number =>
      new Date(new CronTimes('0 12 * * *', zone, 0).after(Date.UTC(2030, 6, 1))).getUTCHours()
    assert.deepEqual(['WET', 'CET', 'EET', 'HST', 'PRC', 'UCT'].map(hourIn), [11, 10, 9, 22, 4, 12])
  })

  it('runs on the days that match either day field, even if one has a step', () => {
    const times = new CronTimes('0 0 */2 * 1', 'UTC', 0)
    const dayAfter = (day: number): number => new Date(times.after(Date.UTC(2030, 0, day))).getUTCDate()
    assert.deepEqual([11, 13, 14, 15].map(dayAfter), [13, 14, 15, 17])
  })

  it('refuses times that make no sense', async () => {
    const keeper = await served.connect()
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
