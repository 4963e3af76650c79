import assert from 'node:assert/strict'
import { it } from 'node:test'
import { topText } from '../../src/cli/printing/top.js'
import { type NameInfo, toNameInfo } from '../../src/client/reading/info.js'
import { PLAIN_CLAIM_STATE, PLAIN_NAME_STATE } from '../service/plain.js'

function name(text: string, heldMs: number, ...waitedMs: readonly number[]): NameInfo {
  const claim = (elapsedMs: number) => ({ ...PLAIN_CLAIM_STATE, sessionLabel: 'ada', elapsedMs })
  const [holders, waiters] = [[claim(heldMs)], waitedMs.map(claim)]
  return toNameInfo({
    ...PLAIN_NAME_STATE,
    name: text,
    holders,
    holderCount: 1,
    waiters,
    waiterCount: waiters.length,
  })
}

it('lockkeeper top shows the longest waits first, then the longest holds, as far as the terminal has room', () => {
  const down = [{ address: 'h:1', problem: 'ECONNREFUSED' }]
  const names = [name('a', 5_000), name('b', 1_000, 2_000, 9_000), name('c', 6_000), name('d', 1, 3_000)]
  const lines = topText(down, names, 10).split('\n')
  assert.deepEqual(lines.slice(-4), [
    'NAME  WAITING  LONGEST WAIT  AVERAGE WAIT  HELD FOR  HOLDER',
    'b           2          9.0s             -      1.0s  ada',
    'd           1          3.0s             -       1ms  ada',
    'c           0             -             -      6.0s  ada',
  ])
  assert.ok(!topText(down, undefined, 11).includes('WAITING'))
})
