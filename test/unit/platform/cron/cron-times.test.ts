import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Cron } from 'croner'
import { CronPattern } from '../../../../src/platform/cron/cron-pattern.js'
import { CronTimes } from '../../../../src/platform/cron/cron-times.js'
import { InputError } from '../../../../src/platform/input/input-error.js'
import { Random } from '../../../../src/testing/simulated/random.js'
import { effort } from '../../../support/full-run.js'
import { nearChange, randomExpression, withTypo, ZONES } from './expressions.js'

const YEAR_MS = 365 * 86_400_000
const NOW_MS = Date.UTC(2027, 0, 1)

function timesOf(expression: string, timeZone: string): CronTimes | undefined {
  try {
    return CronTimes.of(expression, timeZone)
  } catch (error) {
    if (error instanceof InputError) return undefined
    throw error
  }
}

/** 0.11.0 computed its times with croner and these options, so stored expressions have this meaning. */
function oracleOf(expression: string, timezone: string): Cron | undefined {
  try {
    return new Cron(expression, { timezone, mode: '5-or-6-parts', fixedTimeRule: 'no-wildcard' })
  } catch {
    return undefined
  }
}

describe('the times of a cron expression', () => {
  it('are those of croner, also around a change of the offset', () => {
    const random = new Random(1)
    let compared = 0
    for (let k = 0; k < effort(600, 30_000); k++) {
      const [expression, zone] = [randomExpression(random), random.pick(ZONES)]
      const [times, oracle] = [timesOf(expression, zone), oracleOf(expression, zone)]
      if (times === undefined) continue
      for (let wallMs = nearChange(random, zone), count = 0; count < 3; count++, compared++) {
        const expectedMs = oracle!.nextRun(new Date(wallMs))!.getTime()
        assert.equal(times.after(wallMs), expectedMs, `'${expression}' in ${zone} after ${wallMs}`)
        wallMs = expectedMs
      }
    }
    assert.ok(compared > 1_000)
  })

  it('exist for every expression that croner reads, however odd its spelling', () => {
    const random = new Random(2)
    for (let k = 0; k < effort(1_500, 50_000); k++) {
      const expression = withTypo(random, randomExpression(random))
      const expectedMs = oracleOf(expression, 'UTC')?.nextRun(new Date(NOW_MS))?.getTime()
      if (expectedMs !== undefined)
        assert.equal(timesOf(expression, 'UTC')?.after(NOW_MS), expectedMs, expression)
    }
  })

  it('have the same latest one, whichever way they are searched', () => {
    const random = new Random(3)
    for (let k = 0; k < effort(300, 5_000); k++) {
      const zone = random.pick(ZONES)
      const times = timesOf(randomExpression(random), zone)
      if (times === undefined) continue
      const fromMs = nearChange(random, zone)
      const [first, second] = [times.after(fromMs), times.after(times.after(fromMs))]
      const found = [first - 1, first, second - 1, second].map((wallMs) => times.latest(fromMs, wallMs))
      assert.deepEqual(found, [undefined, first, first, second], `'${times.expression}' in ${zone}`)
    }
  })

  it('include the rarest date, which is 40 years away around the year 2100', () => {
    const times = CronTimes.of('0 0 29 2 +SUN', 'UTC')
    assert.equal(times.after(Date.UTC(2088, 1, 29)), Date.UTC(2128, 1, 29))
    assert.equal(times.latest(0, Date.UTC(2128, 1, 28)), Date.UTC(2088, 1, 29))
  })
})

describe('the search for a time', () => {
  const COSTLY = [
    '* * 2 * 3 0L',
    '* * 2 25-31 3 +SUN',
    '* * 2 * 3 0#5',
    '* * * * * *',
    '* * * 29 2 +SUN',
    '* * * 30 2 *',
    `* * * ${Array.from({ length: 28 }, (_, k) => `${k + 1}W`).join(',')} * +SUN`,
  ]

  it('looks at a bounded number of days and offsets, whatever the expression', (t) => {
    const steps = { days: 0, offsets: 0 }
    const { matchesDay } = CronPattern.prototype
    const format = Object.getOwnPropertyDescriptor(Intl.DateTimeFormat.prototype, 'format')!
    CronPattern.prototype.matchesDay = function (...day) {
      steps.days++
      return matchesDay.apply(this, day)
    }
    Object.defineProperty(Intl.DateTimeFormat.prototype, 'format', {
      get() {
        steps.offsets++
        return format.get!.call(this)
      },
    })
    t.after(() => {
      CronPattern.prototype.matchesDay = matchesDay
      Object.defineProperty(Intl.DateTimeFormat.prototype, 'format', format)
    })
    const most = { ...steps }
    const bounded = <T>(what: string, search: () => T): T => {
      Object.assign(steps, { days: 0, offsets: 0 })
      const found = search()
      assert.ok(steps.days <= 50_000 && steps.offsets <= 2_500, `${what} took ${JSON.stringify(steps)}`)
      most.days = Math.max(most.days, steps.days)
      most.offsets = Math.max(most.offsets, steps.offsets)
      return found
    }
    const random = new Random(4)
    const drawn = Array.from({ length: effort(500, 20_000) }, () => [
      randomExpression(random),
      random.pick(ZONES),
    ])
    for (const [expression, zone] of [
      ...COSTLY.flatMap((each) => ZONES.map((zone) => [each, zone])),
      ...drawn,
    ]) {
      const what = `'${expression}' in ${zone}`
      const times = bounded(what, () => timesOf(expression!, zone!))
      const wallMs = nearChange(random, zone!)
      bounded(what, () => times?.after(wallMs))
      bounded(what, () => times?.latest(0, wallMs + 50 * YEAR_MS))
    }
    assert.ok(most.days > 14_000 && most.offsets > 500, 'the steps were counted')
  })
})
