import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  advanceDemotion,
  type DemotionEvent,
  type DemotionState,
  initialDemotionState,
  takeoverOf,
} from '../../../src/cli/jobs/demotion.js'
import type { ShellLine } from '../../../src/cli/jobs/hooks.js'

const ON_LOST: ShellLine = { flag: '--on-lost', line: 'demote', env: {}, timeoutMs: 30_000 }
const ON_ELECTED: ShellLine = { ...ON_LOST, flag: '--on-elected' }

/** Each story has what happens at which second, and what follows. After each of its events, the wrapper sends its state. */
const STORIES: Record<
  string,
  [events: string, expected: string, deadlines?: { lostAtMs?: number; overdueAtMs?: number }]
> = {
  'does nothing for a standby that dies': ['1 abandoned', ''],
  'takes over from a wrapper that dies': ['0 owed, 1 abandoned', '1 takeover 1'],
  'does nothing after a demotion has succeeded': [
    '0 owed, 1 demotes, 2 hookEnded, 2 cancelled, 3 abandoned',
    '',
  ],
  'takes over after a demotion has failed': ['0 owed, 1 demotes, 2 hookEnded, 3 abandoned', '3 takeover 1'],
  'knows the promotion that it must kill': [
    '0 owed, 1 promotes, 2 abandoned',
    '2 takeover 1 during --on-elected',
  ],
  'knows the demotion that it must await': [
    '0 owed, 1 demotes, 2 abandoned',
    '2 takeover 1 during --on-lost',
  ],
  'takes over just after the deadline of the lock': ['0 owed, 10 tick, 10.2 tick', '10.2 takeover 1'],
  'allows a wrapper that has begun to demote five seconds of silence': [
    '0 owed, 10 demotes, 14 tick, 15 tick',
    '15 takeover 1 during --on-lost',
  ],
  'allows five seconds of silence at the start': [
    '0 cleans, 4 tick, 5 tick',
    '5 takeover 1',
    { lostAtMs: 0 },
  ],
  'takes over five seconds after the maximum hold': [
    '0 owed, 6 tick, 7 tick',
    '7 takeover 1',
    { overdueAtMs: 2_000 },
  ],
  'takes over once, whatever the wrapper sends meanwhile': [
    '0 owed, 11 tick, 12 hookEnded, 20 tick, 21 abandoned',
    '11 takeover 1',
  ],
  'keeps a wrapper that wakes from its hooks until it has the result': [
    '0 owed, 11 tick, 12 reports, 13 succeeds, 14 caughtUp',
    '11 takeover 1, 12 wrapper waits, 13 wrapper learns true, 14 wrapper goes on',
  ],
  'takes over again once the wrapper has caught up': [
    '0 owed, 11 tick, 12 fails, 13 caughtUp, 17 tick, 18 tick',
    '11 takeover 1, 12 wrapper learns false, 13 wrapper goes on, 18 takeover 2',
  ],
  'ignores the report of an earlier takeover': [
    '0 owed, 11 tick, 12 reports, 13 caughtUp, 14 succeeds',
    '11 takeover 1, 12 wrapper waits, 13 wrapper goes on',
  ],
  'lets the wrapper continue if the supervisor dies in a takeover': [
    '0 owed, 11 tick, 12 reports, 13 supervisorEnded, 14 abandoned',
    '11 takeover 1, 12 wrapper waits, 13 wrapper goes on, 14 takeover 1',
  ],
  'keeps the result of a supervisor that dies afterwards': [
    '0 owed, 11 tick, 12 succeeds, 13 supervisorEnded',
    '11 takeover 1, 12 wrapper learns true',
  ],
  'notices a promotion that may have started after a takeover': [
    '0 owed, 11 promotes, 12 hookEnded, 13 demotes',
    '11 wrapper promotes late, 13 wrapper goes on',
  ],
}

function eventOf(word: string): DemotionEvent {
  const events: Record<string, DemotionEvent> = {
    owed: { type: 'owed', hook: ON_LOST, isUrgent: true },
    cleans: { type: 'owed', hook: ON_LOST, isUrgent: false },
    promotes: { type: 'hookStarted', hook: ON_ELECTED, mark: 'M', pid: 10 },
    demotes: { type: 'hookStarted', hook: ON_LOST, mark: 'M', pid: 10 },
    reports: { type: 'reported', takeover: { number: 1 } },
    succeeds: { type: 'reported', takeover: { number: 1, isOk: true } },
    fails: { type: 'reported', takeover: { number: 1, isOk: false } },
  }
  return events[word] ?? ({ type: word } as DemotionEvent)
}

function conductOf(wrapper: DemotionState): string {
  const takeover = takeoverOf(wrapper)
  if (takeover === undefined) return wrapper.isPromotionLate ? 'promotes late' : 'goes on'
  return takeover.isOk === undefined ? 'waits' : `learns ${takeover.isOk}`
}

describe('a demotion', () => {
  for (const [title, [events, expected, deadlines]] of Object.entries(STORIES))
    it(title, () => {
      let [wrapper, supervisor] = [initialDemotionState('key'), initialDemotionState()]
      const log: string[] = []
      for (const [second, word] of events.split(', ').map((step) => step.split(' '))) {
        const [event, nowMs] = [eventOf(word!), Number(second) * 1_000]
        if (event.type === 'tick' || event.type === 'abandoned') {
          const before = supervisor.takeover
          supervisor = advanceDemotion(supervisor, event, nowMs)
          const { takeover, running } = supervisor
          if (takeover !== before)
            log.push(`${second} takeover ${takeover!.number}${running ? ` during ${running.flag}` : ''}`)
          continue
        }
        const before = conductOf(wrapper)
        const alive = { type: 'alive', lostAtMs: 10_000, overdueAtMs: Infinity, ...deadlines } as const
        wrapper = advanceDemotion(advanceDemotion(wrapper, event, nowMs), alive, nowMs)
        if (conductOf(wrapper) !== before) log.push(`${second} wrapper ${conductOf(wrapper)}`)
        if (event.type === 'supervisorEnded') supervisor = initialDemotionState()
        const state = wrapper.hook && JSON.parse(JSON.stringify(wrapper))
        supervisor = advanceDemotion(supervisor, { type: 'received', state }, nowMs)
      }
      assert.equal(log.join(', '), expected)
    })

  it('continues from the message of a wrapper of 0.7.0', () => {
    const state = { number: 3, key: 'key', hook: ON_LOST, dueAtMs: 5 }
    const received = advanceDemotion(initialDemotionState(), { type: 'received', state }, 0)
    assert.deepEqual(advanceDemotion(received, { type: 'tick' }, 5), { ...state, takeover: { number: 3 } })
  })
})
