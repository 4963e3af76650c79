import assert from 'node:assert/strict'
import { afterEach, before, beforeEach, describe, it, mock } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { budgetShare, LONG_TURN_MS, shortenLongTurns } from '../../src/platform/long-turns.js'
import { InputQueue } from '../../src/platform/port/input-queue.js'
import { ReadingTurn } from '../../src/platform/port/reading-turn.js'
import { WorkQueue } from '../../src/platform/work-queue.js'

describe('a long turn of the event loop', () => {
  let nowMs = 0

  before(shortenLongTurns)

  beforeEach(async () => {
    await nextTurn()
    mock.method(performance, 'now', () => nowMs)
  })

  afterEach(() => mock.restoreAll())

  function makeTurnLong(): void {
    budgetShare()
    nowMs += LONG_TURN_MS
  }

  it('gives the later work queues less time, but some, and the next turn has its whole budget again', async () => {
    const slices: (() => void)[] = []
    const clock = { nowMs: () => nowMs, soon: (run: () => void) => slices.push(run), after: () => undefined }
    for (let k = 0; k < 6; k++) new WorkQueue(clock).add(k, () => ++nowMs > 0)
    const timesOfTurn = (): number[] =>
      slices.map((run) => {
        const beganMs = nowMs
        run()
        return nowMs - beganMs
      })
    assert.deepEqual(timesOfTurn(), [4, 4, 4, 4, 1, 1])
    await nextTurn()
    assert.deepEqual(timesOfTurn(), [4, 4, 4, 4, 1, 1])
  })

  it('handles less input', async () => {
    const queue = new InputQueue(() => nowMs)
    const turnEnded = nextTurn()
    makeTurnLong()
    const beganMs = nowMs
    for (let k = 0; k < 4; k++) queue.add('user', 'backlog', () => nowMs++)
    await turnEnded
    assert.equal(nowMs - beganMs, 1)
    await nextTurn()
    assert.equal(nowMs - beganMs, 4)
  })

  it('stops reading sockets sooner', () => {
    const calls: boolean[] = []
    const reader = { setReading: (isReading: boolean) => calls.push(isReading) }
    const turn = new ReadingTurn(
      () => [reader],
      () => nowMs,
    )
    makeTurnLong()
    turn.hasRead(reader)
    nowMs++
    turn.hasRead(reader)
    assert.deepEqual(calls, [false])
  })
})
