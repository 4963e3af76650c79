import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { formatDuration } from '../../../src/cli/printing/durations.js'
import { durationText } from '../../../src/client/time/durations.js'
import { parseDuration } from '../../../src/platform/input/durations.js'
import fc from '../../support/fast-check.js'

describe('a duration on the command line', () => {
  it('is a number with a unit', () => {
    const written = ['500ms', '5s', '1.5s', '2m', '1h', '0s'].map(parseDuration)
    assert.deepEqual(written, [500, 5_000, 1_500, 120_000, 3_600_000, 0])
  })

  it('is written in messages as in the command line', () => {
    const texts = ['0s', '500ms', '90s', '2m', '25h', '31d']
    assert.deepEqual(
      texts.map((text) => durationText(parseDuration(text)!)),
      texts,
    )
  })

  it('may have several parts, spaces, words and capitals, or follow ISO 8601', () => {
    const forms = [
      '1m30s',
      '1m 30s',
      '90 s',
      ' "90S"\r',
      '1 minute, 30 seconds',
      '1.5min',
      'PT1M30S',
      'P0DT90S',
      '.025h',
    ]
    for (const text of forms) assert.equal(parseDuration(text), 90_000, text)
    for (const text of ['1w', 'P1W', 'P7D']) assert.equal(parseDuration(text), 7 * 86_400_000, text)
  })

  it('may be copied from a table', () => {
    for (const ms of [350, 4_200, 200_000, 7_500_000, 273_600_000])
      assert.equal(parseDuration(formatDuration(ms)), ms)
  })

  it('needs no unit if it is 0', () => {
    assert.equal(parseDuration('0'), 0)
  })

  it('is refused if it has another form', () => {
    for (const text of [
      '',
      '5',
      's',
      '5M',
      '-5s',
      '5y',
      'P1M',
      'P',
      'PT',
      '1m30',
      '1m30m',
      '30s1m',
      '1,5s',
      '5s!',
      'Infinitys',
      `${'9'.repeat(30)}h`,
    ]) {
      assert.equal(parseDuration(text), undefined, text)
    }
  })

  it('is a whole number of milliseconds, and not negative', async () => {
    const text = fc.tuple(fc.float({ min: 0, max: 1e6, noNaN: true }), fc.constantFrom('ms', 's', 'm', 'h'))
    await fc.assert(
      fc.property(text, ([amount, unit]) => {
        const ms = parseDuration(`${amount.toFixed(3)}${unit}`)
        assert.ok(Number.isSafeInteger(ms) && ms! >= 0)
      }),
    )
  })
})

describe('a duration in a table', () => {
  it('shows the two largest units', () => {
    const shown = [0, 350, 999, 1_000, 59_999, 60_000, 200_000, 3_599_000, 7_500_000, 273_600_000].map(
      formatDuration,
    )
    assert.deepEqual(shown, [
      '0ms',
      '350ms',
      '999ms',
      '1.0s',
      '59.9s',
      '1m 0s',
      '3m 20s',
      '59m 59s',
      '2h 5m',
      '3d 4h',
    ])
  })
})
