import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { stripVTControlCharacters } from 'node:util'
import { topText } from '../../../src/cli/printing/top.js'
import { type NameInfo, toNameInfo } from '../../../src/client/reading/info.js'
import { ClaimMode, type ClaimState, type NameState } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { PLAIN_CLAIM_STATE, PLAIN_NAME_STATE } from '../service/plain.js'

const DOWN = [{ address: 'h:1', problem: 'ECONNREFUSED' }]
const WIDE = { rows: 40, columns: 200, hasColors: false }

const claim = (elapsedMs: number, more: Partial<ClaimState> = {}): ClaimState => ({
  ...PLAIN_CLAIM_STATE,
  mode: ClaimMode.EXCLUSIVE,
  sessionLabel: 'ada',
  elapsedMs,
  ...more,
})

function state(name: string, fields: Partial<NameState>): NameInfo {
  const { holders = [], waiters = [], members = [] } = fields
  const counts = { holderCount: holders.length, waiterCount: waiters.length, memberCount: members.length }
  return toNameInfo({ ...PLAIN_NAME_STATE, name, ...counts, ...fields })
}

const lock = (name: string, heldMs: number, ...waitedMs: number[]) =>
  state(name, { holders: [claim(heldMs)], waiters: waitedMs.map((ms) => claim(ms)) })

const tableOf = (names: readonly NameInfo[], screen = WIDE) =>
  topText(DOWN, names, screen).split('\n').slice(7)

describe('lockkeeper top', () => {
  it('shows the longest waits first, then the longest holds, as far as the terminal has room', () => {
    const names = [lock('a', 5_000), lock('b', 1_000, 2_000, 9_000), lock('c', 6_000), lock('d', 1, 3_000)]
    assert.deepEqual(tableOf(names, { ...WIDE, rows: 11 }), [
      'NAME  KIND  STATE      WAITING  LONGEST WAIT  AVERAGE WAIT  HELD FOR  HOLDER',
      'b     lock  slow wait        2          9.0s             -      1.0s  ada',
      'd     lock  contended        1          3.0s             -       1ms  ada',
      'c     lock  held             0             -             -      6.0s  ada',
    ])
    assert.ok(!topText(DOWN, undefined, WIDE).includes('WAITING'))
  })

  it('says the kind and the state of each name, and how many hold it', () => {
    const shared = claim(5, { mode: ClaimMode.SHARED })
    const candidate = claim(600_000, { data: 'host:80' })
    const names = [
      lock('stuck', 1, 180_000),
      state('paused', { suspension: { leftMs: 0, note: '' } }),
      state('cooling', { cooldownLeftMs: 1 }),
      state('leader', { holders: [candidate], waiters: [candidate] }),
      state('owned', { holders: [claim(6, { data: 'x', owner: 'task' })] }),
      state('key', { holders: [claim(6, { data: 'x', sessionLabel: 'redis a' })] }),
      state('readers', { holders: [shared, shared, shared] }),
      state('pool', { holders: [claim(4, { mode: ClaimMode.PERMITS })] }),
      state('job', { holders: [claim(3, { mode: ClaimMode.ONCE })] }),
      state('charge', { storedResult: { token: 1, data: '' } }),
      state('workers', { members: [claim(1, { mode: ClaimMode.MEMBER })] }),
    ]
    const rows = tableOf(names)
      .slice(1)
      .map((line) => line.split(/ {2,}/))
    assert.deepEqual(
      rows.map((cells) => [...cells.slice(0, 3), cells.at(-1)].join(' | ')),
      [
        'stuck | lock | long wait | ada',
        'paused | - | suspended | -',
        'cooling | - | cooldown | -',
        'leader | election | elected | ada',
        'owned | lock | held | ada',
        'key | lock | held | redis a',
        'readers | shared lock | held | ada and 2 more',
        'pool | semaphore | held | ada',
        'job | once | running | ada',
        'charge | once | result stored | -',
        'workers | group | active | 1 member',
      ],
    )
  })

  it('leaves out columns and labels to keep a name on one line', () => {
    const names = [state('orders/42', { holders: [claim(1, { label: 'charge the card of the customer' })] })]
    assert.deepEqual(tableOf(names, { ...WIDE, columns: 70 }), [
      'NAME       KIND  STATE  WAITING  LONGEST WAIT  HELD FOR  HOLDER',
      'orders/42  lock  held         0             -       1ms  ada',
    ])
  })

  it('puts the kind and the state last for a script', () => {
    assert.deepEqual(tableOf([lock('a', 1)], { ...WIDE, columns: Number.POSITIVE_INFINITY }), [
      'NAME  WAITING  LONGEST WAIT  AVERAGE WAIT  HELD FOR  HOLDER  KIND  STATE',
      'a           0             -             -       1ms  ada     lock  held',
    ])
  })

  it('adds colours without changing the text', () => {
    const names = [lock('a', 1, 180_000), lock('b', 1, 80)]
    const colored = topText(DOWN, names, { ...WIDE, columns: 76, hasColors: true })
    assert.ok(colored.includes('\u001b[1;31mlong wait\u001b[0m'))
    assert.equal(stripVTControlCharacters(colored), topText(DOWN, names, { ...WIDE, columns: 76 }))
  })
})
