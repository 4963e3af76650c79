/** The contract of every kind of schedule: a job runs once for each time that it is due, or `onError` says why not. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it } from 'node:test'
import { ScheduleMissedError } from '../../../src/client/index.js'
import { withOutcome } from '../../../src/client/outcome.js'
import { CronTimes } from '../../../src/platform/cron/cron-times.js'
import { testCluster } from '../../../src/testing/index.js'

const DUE = '2026-01-01T16:00:00.000Z'
const CRON = { cron: '0 16 * * *' }
const KINDS = { every: { every: '24h' }, cron: CRON, 'cron that queues': { ...CRON, whenLate: 'queue' } }

/** A cluster two seconds before the time of a daily job, with what its hosts have completed and reported. */
async function world() {
  const t = await testCluster({ nodes: 1, now: new Date(Date.parse(DUE) - 2_000) })
  const [completed, errors] = [[], []]
  const host = async (options, work = () => undefined) => {
    const keeper = await t.connect()
    keeper.schedule('job', { ...options, onError: (error) => errors.push(error) }, async (run) => {
      await work(run)
      completed.push(run.token)
    })
    return keeper
  }
  const missed = () => errors.filter((error) => error instanceof ScheduleMissedError)
  return { t, host, completed, errors, missed, [Symbol.asyncDispose]: () => t.close() }
}

function gate() {
  let open: () => void
  const opened = new Promise((resolve) => {
    open = resolve
  })
  return { opened, open }
}

const never = () => new Promise(() => undefined)

for (const [kind, options] of Object.entries(KINDS))
  describe(`a daily job with ${kind}`, () => {
    it('is not repeated if it ends during an outage', async () => {
      await using w = await world()
      const ending = gate()
      for (let k = 0; k < 3; k++) await w.host(options, () => ending.opened)
      await w.t.advance('3s')
      await w.t.killLeader()
      ending.open()
      await w.t.advance('70s')
      await w.t.restartNodes()
      await w.t.advance('40s')
      assert.equal(w.completed.length, 1)
    })

    it('runs again if an outage has made it give up, and it may repeat', async () => {
      await using w = await world()
      let runs = 0
      await w.host(
        { ...options, strict: false },
        async ({ signal }) => runs++ === 0 && (await once(new EventTarget(), 'x', { signal })),
      )
      await w.t.advance('3s')
      await w.t.killLeader()
      await w.t.advance('12s')
      await w.t.restartNodes()
      await w.t.advance('40s')
      assert.deepEqual([runs, w.completed.length], [2, 1])
      assert.equal(w.errors.find(({ code }) => code === 'LOCK_LOST').outcome, 'unknown')
    })

    it('is completed by the next host if its only host dies in the run, and it may repeat', async () => {
      await using w = await world()
      const first = await w.host({ ...options, strict: false }, never)
      await w.t.advance('4s')
      w.t.freeze(first)
      await w.host({ ...options, strict: false })
      await w.t.advance('30s')
      assert.equal(w.completed.length, 1)
    })

    it('is not repeated by a deployment after its run, even if it has failed', async () => {
      await using w = await world()
      const first = await w.host(options, () => assert.fail('declined'))
      await w.t.advance('4s')
      await first.close()
      await w.host(options)
      await w.t.advance('15s')
      assert.deepEqual([w.completed, w.errors.map(({ message }) => message)], [[], ['declined']])
    })

    it('is not repeated if an outage has aborted a step that may have taken effect', async () => {
      await using w = await world()
      let runs = 0
      await w.host(options, async ({ signal }) => {
        runs++
        await once(new EventTarget(), 'x', { signal }).catch((error) => {
          throw withOutcome(error, 'unknown')
        })
      })
      await w.t.advance('3s')
      await w.t.killLeader()
      await w.t.advance('15s')
      await w.t.restartNodes()
      await w.t.advance('40s')
      assert.equal(runs, 1)
    })

    it('says once that its name is suspended', async () => {
      await using w = await world()
      await (await w.t.connect()).suspend('job')
      await w.host(options)
      await w.t.advance('25s')
      assert.equal(w.missed().length, 1)
      assert.match(w.missed()[0].message, /suspended.*lockkeeper resume/)
    })

    it('waits for the end of a longer period only with every, where a steal ends that', async () => {
      await using w = await world()
      const first = await w.host({ every: '7d' })
      await w.t.advance('100ms')
      await first.close()
      await w.host(options)
      await w.t.advance('5s')
      assert.equal(w.completed.length, kind === 'every' ? 1 : 2)
      await (await (await w.t.connect()).lock('job', { steal: true })).release()
      await w.t.advance('1s')
      assert.equal(w.completed.length, 2)
    })
  })

describe('a time of cron', () => {
  async function deployAcrossIt(w): Promise<void> {
    const first = await w.host(CRON)
    await w.t.advance('1s')
    await first.close()
    await w.t.advance('15s')
  }

  it('is made up for once if a deployment has left no host at that time', async () => {
    await using w = await world()
    await deployAcrossIt(w)
    await Promise.all([w.host(CRON), w.host(CRON)])
    await w.t.advance('5s')
    assert.deepEqual([w.completed.length, w.errors], [1, []])
  })

  it('is not made up for by a schedule that is new or has other times', async () => {
    await using w = await world()
    await w.t.advance('15s')
    await w.host(CRON)
    await w.host({ cron: '59 15 * * *' })
    await w.t.advance('5s')
    assert.deepEqual([w.completed, w.errors], [[], []])
  })

  it('is not taken by a key of once that looks like it', async () => {
    await using w = await world()
    await deployAcrossIt(w)
    const other = await w.t.connect()
    await assert.rejects(other.once(`job@${DUE}`, assert.fail, { ttl: '70m' }), {
      code: 'CONFLICT',
      outcome: 'notDone',
    })
    await w.host(CRON)
    await w.t.advance('5s')
    assert.deepEqual([w.completed.length, w.errors], [1, []])
  })

  it('runs on a host whose edited expression also names it', async () => {
    await using w = await world()
    await deployAcrossIt(w)
    await w.host({ cron: '0 16,17 * * *' })
    await w.t.advance('5s')
    assert.deepEqual([w.completed.length, w.errors], [1, []])
  })

  it('is reported by one host if it comes during a run', async () => {
    await using w = await world()
    const ending = gate()
    for (let k = 0; k < 2; k++) await w.host({ cron: '*/10 * * * * *' }, () => ending.opened)
    await w.t.advance('15s')
    ending.open()
    await w.t.advance('10s')
    assert.deepEqual(
      [w.completed.length, w.missed().map(({ due }) => due.getTime() - Date.parse(DUE))],
      [2, [10_000]],
    )
  })

  it('comes once on the days on which daylight saving time begins and ends, unless it is an interval', () => {
    const days = [
      ['30 2,14 * * *', 'Europe/Berlin', '2026-10-24T22:00Z', 2],
      ['30 2,14 * * *', 'Europe/Berlin', '2027-03-27T23:00Z', 2],
      ['0,30 2 * * *', 'Europe/Berlin', '2026-10-24T22:00Z', 2],
      ['15 1-3 * * *', 'America/New_York', '2026-11-01T04:00Z', 3],
      ['15 1-3 * * *', 'America/New_York', '2027-03-14T05:00Z', 3],
      ['45 1,9 * * *', 'Australia/Lord_Howe', '2027-04-03T13:00Z', 2],
      ['30 * * * *', 'Europe/Berlin', '2026-10-24T22:00Z', 20],
    ]
    for (const [cron, zone, midnight, count] of days) {
      const times = CronTimes.of(cron, zone)
      const fromMs = Date.parse(midnight)
      const runs = []
      for (let ms = times.after(fromMs); ms < fromMs + 20 * 3_600_000; ms = times.after(ms)) runs.push(ms)
      assert.equal(runs.length, count, `${cron} in ${zone} from ${midnight}`)
      for (const [k, ms] of runs.slice(0, 5).entries())
        assert.deepEqual([times.latest(fromMs, ms - 1), times.latest(fromMs, ms)], [runs[k - 1], ms])
    }
  })
})

describe('a run whose host dies', () => {
  for (const [kind, options] of Object.entries({ every: { every: '1m' }, cron: { cron: '* * * * *' } }))
    it(`is not repeated with ${kind}, and the next run takes place`, async () => {
      await using w = await world()
      const first = await w.host(options, never)
      await w.t.advance('4s')
      w.t.freeze(first)
      await w.host(options)
      await w.t.advance('50s')
      assert.equal(w.completed.length, 0)
      assert.deepEqual(
        w.errors.map(({ name, outcome }) => `${name} ${outcome}`),
        ['NoResultError unknown'],
      )
      await w.t.advance('25s')
      assert.equal(w.completed.length, 1)
    })

  it('is run by another host if it has died while it waited for the lock of the job', async () => {
    await using w = await world()
    const options = { ...CRON, whenLate: 'queue' }
    const lock = await (await w.t.connect()).lock('job')
    const first = await w.host(options, never)
    await w.t.advance('4s')
    w.t.freeze(first)
    await w.host(options)
    await w.t.advance('15s')
    await lock.release()
    await w.t.advance('15s')
    assert.deepEqual([w.completed.length, w.errors.length], [1, 1])
    assert.match(String(w.errors), /cannot start: its name is held/)
  })
})

describe('two schedules of one keeper with the same name', () => {
  const idle = { onError: assert.ifError }

  it('are refused until the first is stopped, unless their cron expressions differ', async () => {
    await using w = await world()
    const keeper = await w.t.connect()
    for (const first of [CRON, { every: '1h' }]) {
      const schedule = keeper.schedule('job', { ...first, ...idle }, () => undefined)
      for (const second of [{ cron: ' 0  16 * * *' }, { every: '2h' }])
        assert.throws(() => keeper.schedule('job', { ...second, ...idle }, assert.fail), {
          code: 'INVALID',
          message: /take turns/,
        })
      await w.t.advanceUntil(schedule.stop())
    }
  })

  it('give one run, and no report, for a time that both name', async () => {
    await using w = await world()
    const keeper = await w.t.connect()
    const runs = []
    for (const cron of ['0 16 * * *', '*/20 * * * * *'])
      keeper.schedule('job', { cron, onError: (error) => w.errors.push(error) }, ({ due }) =>
        runs.push(due - Date.parse(DUE)),
      )
    await w.t.advance('25s')
    assert.deepEqual([runs, w.errors], [[0, 20_000], []])
  })
})
