/** What operators see of a schedule, and which expressions a node accepts. The hosts are real clients in virtual time. */
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { schedulesText, scheduleText } from '../../../src/cli/printing/schedules.js'
import { cronTask } from '../../../src/client/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { CronTimes } from '../../../src/platform/cron/cron-times.js'
import { pause } from '../../../src/platform/pause.js'
import { ScheduleCondition } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { scheduleRefusal } from '../../../src/service/admission/schedule-times.js'
import { OperatedCluster } from '../../../src/testing/operated-cluster.js'
import { LogWriter } from '../../releases/record/log-writer.js'
import { offer } from '../machine/schedule-commands.js'

const MINUTE_MS = 60_000
const NOON = Date.UTC(2028, 1, 28, 12)
const never = () => new Promise(() => undefined)

/** It begins half a minute before noon on a Monday. */
async function world(level = FEATURE_LEVEL) {
  const cluster = new OperatedCluster({ seed: 1, nodes: 1, startMs: NOON - 30_000, level })
  await cluster.startNodes()
  const { keeper, host } = await cluster.connect('shop-1', 10 * MINUTE_MS)
  const errors: Error[] = []
  return {
    cluster,
    keeper,
    errors,
    start: (times: object, work: () => unknown = () => undefined) =>
      keeper.schedule('job', { ...times, onError: (error) => errors.push(error) }, work),
    work: (ms: number) => pause(host.ports.clock, ms),
    /** Lets time pass until this many minutes after noon, and returns the state of the schedule. */
    async at(minutes: number) {
      await cluster.time.pass(Math.max(0, NOON + minutes * MINUTE_MS - cluster.nowMs))
      return (await cluster.operator.schedules())[0]!
    },
    [Symbol.dispose]: () => cluster[Symbol.dispose](),
  }
}

describe('a run that does not end', () => {
  for (const times of [{ cron: '*/2 * * * *' }, { every: '2m' }])
    it(`hangs a minute after the next time of ${JSON.stringify(times)}`, async () => {
      using w = await world()
      await w.at(-0.05)
      w.start(times, never)
      assert.partialDeepStrictEqual(await w.at(2.9), { condition: ScheduleCondition.RUNNING, overdue: false })
      const hanging = await w.at(3.1)
      assert.partialDeepStrictEqual(hanging, { condition: ScheduleCondition.HANGING, overdue: true })
      assert.match(schedulesText([hanging]), /^job +hanging +running +3m .* shop-1 /m)
    })

  it('hangs only after twice the longest success', async () => {
    using w = await world()
    let count = 0
    w.start({ cron: '* * * * *' }, () => (count++ === 0 ? w.work(2.5 * MINUTE_MS) : never()))
    assert.equal((await w.at(7.9)).overdue, false)
    assert.equal((await w.at(8.1)).overdue, true)
  })

  it('does not hang if its host has its own scheduler', async () => {
    using w = await world()
    void cronTask(w.keeper, 'job', { atLeast: '1m' }, never)()
    assert.equal((await w.at(10)).condition, ScheduleCondition.RUNNING)
  })
})

describe('a time that a deployment has replaced', () => {
  for (const old of [{ cron: '1 12 * * *' }, { every: '90s' }])
    it(`is neither the next time nor an obstacle, if it was ${JSON.stringify(old)}`, async () => {
      using w = await world()
      const schedule = w.start(old)
      await w.at(0)
      await w.cluster.settled(schedule.stop())
      const edited = w.start({ cron: '0 18 * * *' })
      const well = {
        condition: ScheduleCondition.OK,
        nextMs: NOON + 360 * MINUTE_MS,
        pendingMs: 0,
        obstacle: '',
      }
      for (const minutes of [0.5, 3]) assert.partialDeepStrictEqual(await w.at(minutes), well)
      await w.cluster.settled(edited.stop())
      assert.equal((await w.at(6)).condition, ScheduleCondition.NO_HOST)
    })
})

describe('a paused schedule', () => {
  it('has no next time, and shows its last real run', async () => {
    using w = await world()
    w.start({ cron: '* * * * *' })
    await w.at(0.5)
    await w.cluster.operator.suspend('job')
    const paused = await w.at(2.5)
    assert.partialDeepStrictEqual(paused, { nextMs: 0, pausedBy: 'operator', pauseNote: 'a test' })
    assert.match(schedulesText([paused]), /^job +paused +succeeded +2m \d+s ago /m)
  })
})

describe('an expression that restricts both day fields', () => {
  const FIRST_MONDAY = { cron: '0 0 12 1-7 * MON' }

  it('is refused with its spellings, and stops no other schedule', async () => {
    using w = await world()
    const runs: unknown[] = []
    w.start(FIRST_MONDAY, assert.fail)
    w.start({ cron: '0 0/30 12 1/1 * ? *' }, () => runs.push(w.cluster.nowMs))
    assert.deepEqual(
      (await w.at(1)).times.map(({ cron }) => cron),
      ['0 0-59/30 12 * * ?'],
    )
    assert.deepEqual([runs.length, w.errors[0].code], [1, 'INVALID'])
    assert.match(w.errors[0]!.message, /'0 0 12 1-7 \* \+MON'/)
  })

  it('runs at level 8, and is pointed out', async () => {
    using w = await world(8)
    w.start(FIRST_MONDAY)
    const state = await w.at(1)
    assert.deepEqual([state.runs.length, w.errors], [1, []])
    assert.match(schedulesText([state]), /"job" restricts both day fields/)
    assert.match(scheduleText(state), /give '0 0 12 1-7 \* \+MON'/)
  })
})

describe('the offer of a stranger', () => {
  it('is left to the machine, without a search of its expression', (t) => {
    const log = new LogWriter()
    log.setPolicy({})
    const search = t.mock.method(CronTimes, 'of')
    const command = offer({ session: 1, key: 1, slot: 0, seq: 1 }, 'job', { cron: '0 0 30 2 *' })
    const codeFor = (roles: string[]) => scheduleRefusal(command, { name: 'eve', roles }, log.machine)?.code
    assert.deepEqual([codeFor([]), search.mock.callCount()], [undefined, 0])
    assert.equal(codeFor(['admin']), 'INVALID')
  })
})
