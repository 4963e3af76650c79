import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { locksTable } from '../../../src/cli/commands/locks.js'
import { blockingReason, nameText } from '../../../src/cli/printing/name.js'
import type { ClaimInfo, NameInfo } from '../../../src/client/index.js'
import { toClaimInfo, toNameInfo } from '../../../src/client/reading/info.js'
import { PLAIN_CLAIM_STATE, PLAIN_NAME_STATE } from '../service/plain.js'

const PLAIN_CLAIM_INFO = toClaimInfo(PLAIN_CLAIM_STATE)
const PLAIN_NAME_INFO = toNameInfo(PLAIN_NAME_STATE)

const claim = (token: number, label = '', sessionLabel = ''): ClaimInfo => ({
  ...PLAIN_CLAIM_INFO,
  mode: 'exclusive',
  sessionId: 5,
  sessionLabel,
  label,
  token,
  elapsedMs: 61_000,
  ttlLeftMs: 7_200,
})

const IN_COOLDOWN: NameInfo = { ...PLAIN_NAME_INFO, name: 'a', cooldownLeftMs: 61_000 }
const SUSPENDED: NameInfo = { ...PLAIN_NAME_INFO, name: 'b', suspension: { leftMs: 0, note: 'anna' } }
const HELD: NameInfo = {
  ...PLAIN_NAME_INFO,
  name: 'orders/42',
  holders: [claim(17, 'backup.sh', 'ann@web-1')],
  holderCount: 1,
  waiterCount: 3,
}

describe('the table of locks', () => {
  it('shows the holder with its token and times, and how many wait', () => {
    const other = { ...PLAIN_NAME_INFO, name: 'z', holders: [claim(9)], holderCount: 1 }
    assert.equal(
      locksTable([HELD, other]),
      [
        'NAME       HOLDER                 MODE       TOKEN  HELD FOR  TTL LEFT  WAITING  MEMBERS  KIND  STATE',
        'orders/42  backup.sh (ann@web-1)  exclusive     17     1m 1s      7.2s        3        0  lock  contended',
        'z          session 5              exclusive      9     1m 1s      7.2s        0        0  lock  held',
      ].join('\n'),
    )
  })

  it('shows a lock that is waited for but not held', () => {
    assert.match(
      locksTable([{ ...PLAIN_NAME_INFO, name: 'a', waiterCount: 2 }]),
      /^a +- +- +- +- +- +2 +0 +- +contended$/m,
    )
  })

  it('shows why a lock that nobody holds is not granted', () => {
    assert.match(locksTable([IN_COOLDOWN]), /^a +\(in cooldown for 1m 1s\) /m)
    assert.match(locksTable([SUSPENDED]), /^b +\(suspended until it is resumed \(anna\)\) /m)
  })

  it('is a sentence if there are none', () => {
    assert.equal(locksTable([]), 'No locks are in use.')
  })
})

describe('the reason for a timeout', () => {
  it('is the holder, a suspension or a cooldown', () => {
    assert.equal(blockingReason(SUSPENDED), 'is suspended until it is resumed (anna)')
    assert.equal(blockingReason(IN_COOLDOWN), 'is in cooldown for 1m 1s')
    assert.equal(
      blockingReason({ ...HELD, holderCount: 3 }),
      'has been held by backup.sh (ann@web-1) and 2 more for 1m 1s (3 waiting)',
    )
  })

  it('is undefined if nothing blocks the lock any more', () => {
    assert.equal(blockingReason(PLAIN_NAME_INFO), undefined)
  })
})

describe('the details of a lock', () => {
  it('list holders, waiters, usage and interventions', () => {
    const state: NameInfo = {
      ...HELD,
      waiters: [{ ...claim(0, 'report'), id: 30 }],
      waiterCount: 1,
      usage: {
        grants: 2,
        waitedMs: 10,
        waitedMsMax: 8,
        releases: 1,
        heldMs: 2_000,
        heldMsMax: 2_000,
        gaveUp: 4,
      },
      interventions: [{ kind: 'forceRelease', agoMs: 5_000, token: 12, sessionId: 8, note: 'hangs, anna' }],
    }
    assert.equal(
      nameText(state),
      `"orders/42": 1 holder, 1 waiter, 0 members

USAGE, as counted by the node that answered
                 TIMES  AVERAGE  LONGEST
granted after        2      5ms      8ms
held for             1     2.0s     2.0s
gave up waiting      4        -        -

HOLDERS
CLIENT                 MODE       TOKEN  HELD FOR  TTL LEFT  PERMITS  DATA
backup.sh (ann@web-1)  exclusive     17     1m 1s      7.2s

WAITERS, next first
#  CLIENT              MODE       WAITING FOR  PRIORITY  CLAIM  TTL LEFT  DATA
1  report (session 5)  exclusive        1m 1s         0     30      7.2s

INTERVENTIONS, newest last
ACTION          AGO  TOKEN  SESSION  NOTE
force-release  5.0s     12        8  hangs, anna`,
    )
  })

  it('say why the lock is not granted', () => {
    assert.match(nameText(SUSPENDED), /^Not granted: suspended until it is resumed \(anna\)\.$/m)
  })

  it('do not let the data of a client control the terminal', () => {
    const storedResult = { token: 1, data: '\u001b[2J' }
    assert.match(
      nameText({ ...PLAIN_NAME_INFO, storedResult, storedResultLeftMs: 1_000 }),
      /result stored for 1\.0s: \\u\{1b\}\[2J$/,
    )
  })
})
