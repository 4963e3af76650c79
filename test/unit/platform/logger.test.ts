import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LogTail } from '../../../src/platform/log/log-tail.js'
import { createLogger, tailOf } from '../../../src/platform/log/logger.js'

const MINUTE_MS = 60_000

describe('a warning with a reason', () => {
  const lines: { msg: string; peer?: number; reason?: string; repeated?: number }[] = []
  let nowMs = 0
  const logger = () =>
    createLogger('info', { node: 1 }, { write: (line) => lines.push(JSON.parse(line)) }, () => nowMs)
  const taken = () => lines.splice(0).map(({ peer, reason, repeated }) => ({ peer, reason, repeated }))

  it('is logged once a minute for each reason and peer, with the number of repetitions', () => {
    const log = logger()
    const two = log.child({ peer: 2 })
    for (let k = 0; k < 90; k++) {
      for (const peer of [two, log.child({ peer: 3 })]) peer.warn({ reason: 'no member' }, 'refused')
      nowMs += 500
    }
    log.warn({ reason: 'entry 1 is wrong', kind: 'wrong' }, 'refused')
    log.warn({ reason: 'entry 2 is wrong', kind: 'wrong' }, 'refused')
    two.error({ err: new Error('no member') }, 'refused, for another cause')
    assert.deepEqual(taken(), [
      { peer: 2, reason: 'no member', repeated: undefined },
      { peer: 3, reason: 'no member', repeated: undefined },
      { peer: undefined, reason: 'entry 1 is wrong', repeated: undefined },
      { peer: 2, reason: undefined, repeated: undefined },
    ])
    nowMs += MINUTE_MS
    two.warn({ reason: 'no member' }, 'refused')
    two.warn({ reason: 'no member' }, 'refused')
    assert.deepEqual(taken(), [{ peer: 2, reason: 'no member', repeated: 89 }])
  })

  it('is limited even if the reason is different each time', () => {
    const log = logger()
    for (let k = 0; k < 5_000; k++) log.warn({ reason: `number ${k}` }, 'refused')
    const written = taken()
    assert.equal(written.length, 65)
    nowMs += MINUTE_MS
    for (let k = 0; k < 5_000; k++) log.warn({ reason: `another number ${k}` }, 'refused')
    assert.equal(taken().length, 65)
  })

  it('is the only kind of line that is limited', () => {
    const log = logger()
    for (let k = 0; k < 3; k++) {
      log.info({ reason: 'whatever' }, 'status')
      log.warn('a warning of its own')
      log.fatal({ err: new Error('the disk failed') }, 'stopped')
    }
    assert.equal(taken().length, 9)
  })
})

it('the tail of a log has the newest 2,000 lines, each of a limited length', () => {
  const logger = createLogger('info', {}, { write: () => {} })
  for (let k = 0; k < 2_500; k++) logger.info(`line ${k}`)
  logger.child({ peer: 2 }).info('x'.repeat(10_000))
  const lines = tailOf(logger).trimEnd().split('\n')
  assert.equal(lines.length, 2_000)
  assert.match(lines[0]!, /line 501/)
  assert.equal(lines.at(-1)!.length, 4_097)
})

it('the tail of a log has fewer lines if they are long', () => {
  const tail = new LogTail()
  for (let k = 0; k < 2_000; k++) tail.add(`${String(k).padStart(4_000)}\n`)
  assert.ok(tail.text.length <= 512 * 1024 && tail.text.length > 500 * 1024)
  assert.ok(tail.text.endsWith(' 1999\n'))
})
