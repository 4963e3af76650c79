import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { WorkQueue } from '../../../src/platform/work-queue.js'
import { RefusalError } from '../../../src/protocol/refusal.js'
import { OpenCalls } from '../../../src/service/admission/open-calls.js'

const FIRST = new RefusalError('NO_LEADER', 'first')
const LATER = new RefusalError('STOPPING', 'later')

/** Each turn does one step. */
function openCalls() {
  const turns: (() => void)[] = []
  const soon = (turn: () => void): unknown => turns.push(turn)
  const calls = new OpenCalls(new WorkQueue({ nowMs: () => 0, soon, after: (_, turn) => soon(turn) }, 0))
  const refused: string[] = []
  const open = (name: string) => {
    const call = {
      refuse: ({ message }: RefusalError): void => {
        refused.push(`${name}: ${message}`)
        calls.delete(call)
      },
    }
    calls.add(call)
    return call
  }
  /** Returns how many turns there were. */
  const run = (turnsMax = Number.POSITIVE_INFINITY): number => {
    let count = 0
    for (; count < turnsMax && turns.length > 0; count++) turns.shift()!()
    return count
  }
  return { calls, refused, open, run }
}

describe('open calls', () => {
  it('take one step each, with their first refusal, however often they are refused', () => {
    const { calls, refused, open, run } = openCalls()
    for (const name of 'abc') open(name)
    calls.refuse(() => FIRST)
    for (let k = 0; k < 100; k++) calls.refuse(() => LATER)
    assert.equal(run(), 3 + 1)
    assert.deepEqual(refused, ['a: first', 'b: first', 'c: first'])
  })

  it('are not refused once they have ended', () => {
    const { calls, refused, open, run } = openCalls()
    const [ended] = [open('a'), open('b')]
    calls.refuse(() => FIRST)
    calls.delete(ended)
    run()
    assert.deepEqual(refused, ['b: first'])
  })

  it('are refused if they begin while others are refused, or afterwards', () => {
    const { calls, refused, open, run } = openCalls()
    for (const [name, turns] of [
      ['a', 1],
      ['b', 10],
      ['c', 10],
    ] as const) {
      open(name)
      calls.refuse(() => FIRST)
      run(turns)
    }
    assert.deepEqual(refused, ['a: first', 'b: first', 'c: first'])
  })
})
