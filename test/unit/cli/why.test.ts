import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { whyText } from '../../../src/cli/printing/why.js'
import { type NameInfo, toNameInfo } from '../../../src/client/reading/info.js'
import { ClaimMode, type ClaimState } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { PLAIN_CLAIM_STATE, PLAIN_NAME_STATE } from '../service/plain.js'

/** By session number. */
const CLIENTS = ['', 'ada', 'ben', 'cleo']

function name(text: string, holder: number, ...waiters: readonly number[]): NameInfo {
  const claim = (session: number): ClaimState => ({
    ...PLAIN_CLAIM_STATE,
    mode: ClaimMode.EXCLUSIVE,
    sessionId: session,
    sessionLabel: CLIENTS[session] ?? 'somebody',
    token: session,
    elapsedMs: session * 1_000,
  })
  return toNameInfo({
    ...PLAIN_NAME_STATE,
    name: text,
    holders: [claim(holder)],
    holderCount: 1,
    waiters: waiters.map(claim),
    waiterCount: waiters.length,
  })
}

describe('lockkeeper why', () => {
  it('follows who waits for whom to the end', () => {
    assert.equal(
      whyText('a', [name('a', 1, 3), name('b', 2, 1)]),
      [
        '1 request for "a" waits, the first for 3.0s.',
        '"a" is held by ada for 1.0s, token 1.',
        '  It has waited for "b" for 1.0s:',
        '    "b" is held by ben for 2.0s, token 2.',
      ].join('\n'),
    )
  })

  it('names the other name that the node gives as the reason, unless that is hidden', () => {
    const waiting = (other: string): NameInfo => ({
      ...name('a', 1, 2),
      waitReason: { name: other, text: 'suspended', waitsForOwnHold: false },
    })
    assert.match(whyText('a', [waiting('b')]), /also needs "b", which is suspended\.$/)
    assert.match(whyText('a', [waiting('')]), /also needs a name that you may not read\.$/)
    assert.doesNotMatch(whyText('a', [waiting('a')]), /also needs/)
  })

  it('ends when two sessions wait for each other', () => {
    const text = whyText('a', [name('a', 1, 2), name('b', 2, 1)])
    assert.match(text, /"a" is held by ada .*\n +These clients wait for each other: none continues/)
  })

  it('shows the holders of a name once, however many wait for it', () => {
    const shared = (state: NameInfo, ...sessions: number[]) => ({
      ...state,
      holders: sessions.flatMap((session) => name('', session).holders),
    })
    const lines = whyText('a', [shared(name('a', 1), 1, 2), shared(name('b', 3, 1, 1, 2), 3, 3)]).split('\n')
    assert.deepEqual(lines.slice(2), [
      '  It has waited for "b" for 1.0s, with 2 requests:',
      '    "b" is held by cleo for 3.0s, token 3.',
      '    "b" is held by cleo for 3.0s, token 3.',
      '"a" is held by ben for 2.0s, token 2.',
      '  It has waited for "b" for 2.0s:',
      '    Its holders are shown where this name first appears.',
    ])
    assert.match(whyText('a', [shared(name('a', 1, 2), 3, 1), name('b', 2, 1)]), /wait for each other/)
  })

  it('follows a long chain for only 50 names', () => {
    const chain = Array.from({ length: 5_000 }, (_, k) => name(`n${k}`, k + 1, k))
    assert.match(whyText('n0', chain), /"n50" for 50.0s:\n +The chain goes on at this name.$/)
  })

  it('leaves out that a client waits for what it holds itself', () => {
    assert.doesNotMatch(whyText('a', [name('a', 1, 1, 1)]), /It has waited/)
  })

  it('does not take the wait for a full semaphore for a wait for oneself', () => {
    const lock = name('a', 1, 1)
    const permits = lock.holders.map((claim) => ({ ...claim, mode: 'permits' as const }))
    assert.match(whyText('a', [lock]), /for itself/)
    assert.doesNotMatch(whyText('a', [{ ...lock, holders: permits, waiters: permits }]), /for itself/)
  })

  it('escapes control characters in names, labels and notes', () => {
    const held = name('a\u202e', 1)
    const holders = [{ ...held.holders[0]!, label: 'x\u2066' }]
    assert.equal(
      whyText('a\u202e', [{ ...held, holders, suspension: { leftMs: 0, note: '\u200f' } }]),
      [
        'Nobody waits for "a\\u{202e}".',
        'It is granted to nobody now: suspended until it is resumed (\\u{200f}).',
        '"a\\u{202e}" is held by x\\u{2066} (ada) for 1.0s, token 1.',
      ].join('\n'),
    )
    assert.equal(whyText('c\u202e', []), '"c\\u{202e}" is not in use.')
  })

  it('says that a name is free', () => {
    assert.equal(whyText('c', [name('a', 1)]), '"c" is not in use.')
  })
})
