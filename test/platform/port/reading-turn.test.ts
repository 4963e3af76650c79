import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { RESUMED_PER_TURN_MAX, ReadingTurn } from '../../../src/platform/port/reading-turn.js'

describe('a reading turn', () => {
  function readingTurn(count: number) {
    const calls: string[] = []
    const time = { nowMs: 0 }
    const readers = Array.from({ length: count }, (_, k) => ({
      setReading: (isReading: boolean) => void calls.push(`${isReading ? '+' : '-'}${k}`),
    }))
    const reading = new ReadingTurn(
      () => readers,
      () => time.nowMs,
    )
    /** Returns which readers were stopped (-) and resumed (+) since the last call. */
    const take = (): string[] => [...new Set(calls.splice(0))]
    const read = (k: number, afterMs = 0): void => {
      time.nowMs += afterMs
      reading.hasRead(readers[k]!)
    }
    return { read, take, calls, remove: (k: number) => reading.remove(readers[k]!) }
  }

  it('stops the active sockets after its time limit, and resumes those last that were read', async () => {
    const { read, take, remove } = readingTurn(5)
    for (const k of [0, 1, 2, 3]) read(k)
    await turn()
    read(0, 100)
    assert.deepEqual(take(), [])
    read(1, 5)
    assert.deepEqual(take(), ['-0', '-1', '-2', '-3'])
    remove(3)
    await turn()
    assert.deepEqual(take(), ['+2', '+0', '+1'])
  })

  it('reads all in turn if more sockets have data than it resumes', async () => {
    const [count, perTurn] = [300, 20]
    const { read, calls } = readingTurn(count)
    for (let k = 0; k < count; k++) read(k)
    read(0, 5)
    const seen = new Set<number>()
    for (let turns = 0; turns < count / perTurn; turns++) {
      calls.length = 0
      await turn()
      for (const [at, k] of calls.slice(0, perTurn).map(Number).entries()) {
        read(k, at === perTurn - 1 ? 5 : 0)
        seen.add(k)
      }
    }
    assert.equal(seen.size, count)
  })

  it('stops the quiet sockets only if they take as much time again, and resumes them in several turns', async () => {
    const count = 2 * RESUMED_PER_TURN_MAX + 1
    const { read, take } = readingTurn(count)
    read(0)
    read(0, 5)
    read(1, 1)
    assert.deepEqual(take(), ['-0', '-1'])
    read(2, 3)
    assert.equal(take().length, count - 2)
    const resumed = []
    for (let k = 0; k < 4; k++) {
      await turn()
      resumed.push(take().length)
    }
    assert.deepEqual(resumed, [RESUMED_PER_TURN_MAX, RESUMED_PER_TURN_MAX, 1, 0])
  })
})
