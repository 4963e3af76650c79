import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { problemOfDayFields } from '../../../../src/platform/cron/cron-spelling.js'
import { CronTimes } from '../../../../src/platform/cron/cron-times.js'

function refusalOf(expression: string, timeZone = 'UTC'): string {
  try {
    CronTimes.of(expression, timeZone)
  } catch (error) {
    assert.equal(error.name, 'InputError')
    return error.message
  }
  assert.fail(`'${expression}' in ${timeZone} was accepted`)
}

describe('an expression of another scheduler', () => {
  for (const [written, stored] of [
    ['0 0/5 * * * ?', '0 0-59/5 * * * ?'],
    ['10/20 5,30/10 2/6 * * *', '10-59/20 5,30-59/10 2-23/6 * * *'],
    ['0/15 9/2 * * *', '0-59/15 9-23/2 * * *'],
    ['0 0 12 1/1 * ? *', '0 0 12 * * ?'],
    ['0 0 12 1 1/3 ? *', '0 0 12 1 1-12/3 ?'],
    ['0 15 10 ? * MON-FRI *', '0 15 10 ? * MON-FRI'],
    ['0 0 9 1/1 * MON-FRI', '0 0 9 * * MON-FRI'],
    [' 0  2 * * 1-5/2 ', '0 2 * * 1-5/2'],
    ['@Daily', '@Daily'],
  ] as const)
    it(`is stored as '${stored}' if it is written as '${written}'`, () => {
      assert.equal(CronTimes.of(written, 'UTC').expression, stored)
      assert.equal(CronTimes.of(stored, 'UTC').expression, stored)
    })

  for (const [written, spelling] of [
    ['0 0 12 * * 2 *', '0 0 12 * * MON'],
    ['0 0 12 ? * 6#3 *', '0 0 12 ? * FRI#3'],
    ['0 15 10 * * ? 2030', '0 15 10 * * ?'],
    ['0 0 12 1/5 * ?', '0 0 12 1-31/5 * ?'],
    ['0 0 12 2/2 * MON', '0 0 12 2-31/2 * +MON'],
    ['0 0 12 ? * MON/2', '0 0 12 ? * MON-SAT/2'],
    ['0 12 2/2 * MON', '0 12 2-31/2 * MON'],
    ['CRON_TZ=Asia/Tokyo 30 4 * * *', '30 4 * * *'],
  ] as const)
    it(`is refused with the spelling '${spelling}' if it is written as '${written}'`, () => {
      assert.match(refusalOf(written), new RegExp(`give '${RegExp.escape(spelling)}'`))
      assert.equal(problemOfDayFields(CronTimes.of(spelling, 'UTC').expression), undefined)
    })

  for (const [written, remedy] of [
    ['@every 5m', "give every '5m'"],
    ['@reboot', '@hourly'],
    ['H/15 * * * *', "has 'H/15' in the minute"],
    ['0 22-2 * * *', "give '22-23,0-2'"],
    ['0 0 * * FRI-MON', "give 'FRI-SAT,SUN-MON'"],
    ['0 0 22-6/3 * * ?', "22-6/3, which ends before it begins; give '22,1,4'"],
    ['0 0 0 1 NOV-MAR/2 ?', "give 'NOV,JAN,MAR'"],
    ['0 0 0 ? * FRI-TUE/2', "give 'FRI,SUN,TUE'"],
    ['0 0 0 ? * 0-7', "'0 0 0 ? * SUN-SAT' if it is from Spring"],
    ['0 15 10 L-2 * ?', "has 'L-2' in the day of the month; give L for the last day"],
    ['0 2 * * * root /opt/payout', 'five fields'],
    ['*/90 * * * *', 'give 1 to 60'],
    ['0 24 * * *', "has '24' in the hour"],
    ['0 0 * * MONDAY', 'SUN to SAT'],
    ['0 0 * * FRI#6', '#1 to #5'],
    ['0 0 30 2 *', 'names no time'],
    ['0 2 * *', 'five fields'],
    ['', 'five fields'],
  ] as const)
    it(`is refused with a remedy if it is written as '${written}'`, () => {
      assert.match(refusalOf(written), new RegExp(RegExp.escape(remedy)))
    })

  it('is refused if all its times are in the hour that daylight saving time leaves out', () => {
    assert.match(refusalOf('* * 2 * 3 0L', 'Europe/Berlin'), /names no time that exists in 'Europe\/Berlin'/)
  })
})

describe('a time zone', () => {
  for (const [written, spelling] of [
    ['GMT+8', '+08:00'],
    ['UTC-0530', '-05:30'],
    ['GMT+05:45', '+05:45'],
    ['+8', '+08:00'],
    ['Berlin', 'Europe/Berlin'],
    ['GMT+99', 'Europe/Berlin'],
  ] as const)
    it(`is refused with the spelling '${spelling}' if it is written as '${written}'`, () => {
      const message = refusalOf('0 8 * * *', written)
      assert.ok(message.includes(`'${spelling}'`) && message.length < 150, message)
      assert.ok(CronTimes.of('0 8 * * *', spelling).after(0) > 0)
    })
})

describe('two restricted day fields', () => {
  it('get a spelling for both and one for either, if another scheduler needs both', () => {
    assert.match(
      problemOfDayFields('0 0 6 1-7 * MON')!,
      /'0 0 6 1-7 \* \+MON' for .* both, .* '0 0 6 1-7 \* \*' and '0 0 6 \* \* MON' for .* either/,
    )
    for (const expression of ['0 17 */1 * 1-5', '0 0 1 * */2', '0 0 0 L * FRI', '0 0 0 */2 * */2'])
      assert.notEqual(problemOfDayFields(expression), undefined, expression)
  })

  it('are no problem in a crontab, with a +, or next to a ?', () => {
    for (const expression of [
      '0 0 1,15 * 5',
      '0 0 */2 * +1',
      '0 0 6 1-7 * +MON',
      '0 0 6 ? * MON',
      '0 0 6 1 * ?',
      '@weekly',
    ])
      assert.equal(problemOfDayFields(expression), undefined, expression)
  })
})
