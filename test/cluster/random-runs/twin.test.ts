import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { EntryCommands } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import fc from '../../fast-check.js'
import { acquire, CheckedMachine, open, options, outcome, RAISE, release } from '../../machine/commands.js'
import { crowdedEntriesWith } from '../../machine/crowded-stories.js'
import { keyEntriesWith } from '../../machine/key-stories.js'
import { poolEntriesWith } from '../../machine/pool-stories.js'
import { disksOf, membersOf, portrait } from '../../machine/portrait.js'
import { entries, entriesWith } from '../../machine/stories.js'
import { Twin } from '../../machine/twin.js'
import {
  appliedInWords,
  interventionsInWords,
  namesInWords,
  twinNamesInWords,
} from '../../machine/twin-words.js'
import { effort } from '../../soak.js'

// The model finds every deadlock, so in this process the machine does, too. `deadlock.test.ts` has the limit of its search.
Object.assign(LIMITS, { deadlockSearchMin: Infinity })

/** What the stories must have come across, and how often in a thousand of them: a twin that is never asked agrees always. */
const OFTEN_ENOUGH: readonly (readonly [what: string, times: number])[] = [
  ['acquire: granted', 6_000],
  ['acquire: queued', 4_000],
  ['acquire: storedResult', 100],
  ['acquire: CONFLICT', 400],
  ['acquire: DEADLOCK', 200],
  ['repeated', 500],
  ['another request', 500],
  ['refused as before', 20],
  ['unknownRequest: UNSUPPORTED', 60],
  ['left expired', 200],
  ['left forced', 800],
  ['left storedResult', 40],
  ['left timeout', 1_000],
  ['left upgraded', 300],
  ['cancelled what waited', 200],
  ['cancelled what was granted', 200],
  ['update: done', 300],
  ['downgrade: done', 250],
  ['forceRelease: done', 150],
  ['requestRelease: done', 150],
  ['suspend: done', 250],
  ['resumed', 60],
  ['waits for a suspension', 100],
  ['suspension is over', 100],
  ['cooldown', 500],
  ['waits for a cooldown', 500],
  ['cooldown is over', 1_000],
  ['lock delay', 150],
  ['minimum hold', 700],
  ['successor', 80],
  ['stolen', 300],
  ['reentrant', 80],
  ['reader behind a writer', 60],
  ['stood before others by priority', 150],
  ['waits to upgrade', 40],
  ['upgrade behind another', 10],
  ['fits, behind a greater', 40],
  ['deadlock of exclusive', 60],
  ['deadlock of shared', 60],
  ['deadlock of permits', 15],
  ['deadlock of one that is free', 10],
  ['found while it waited', 40],
  ['found no more', 4],
  ['storedResult is over', 100],
  ['no room for a result', 5],
]

const WITH_LEFTOVERS = [
  'left to the next entry at level 1',
  'level rose with work left',
  'cleared by who asked',
  'a request met its leftover',
  'tried, and waits for the backlog',
  'wait limit extended',
  'acquire: BUSY',
]

const WITH_KEYS = [
  'raw key',
  'queue key held',
  'queue key waits',
  'queue key: granted',
  'queue key: SESSION_EXPIRED',
  'queue key: PERMISSION_DENIED',
  'key updated',
  'key removed',
  'key removed by force',
  'key succeeded',
  'key succeeded by force',
  'lease that has lost a key',
  'swap: changed',
  'swap: CONFLICT',
  'swap: PERMISSION_DENIED',
  'swap: SESSION_EXPIRED',
  'grantLease: CONFLICT',
  'keepAliveSessions: renewedEach',
  'keepAliveSessions: UNSUPPORTED',
]

const WITH_POOLS = [
  'acquireAny: grantedAny',
  'acquireAny: UNSUPPORTED',
  'cancelled one of several',
  'resize: done',
  'resize: CONFLICT',
  'too large after a resize',
]

/** How often a command came to something, and a rule decided. */
const tally = new Map<string, number>()

function count(what: string, times = 1): void {
  tally.set(what, (tally.get(what) ?? 0) + times)
}

function play(story: readonly EntryCommands[], workMax?: number): void {
  const machine = new CheckedMachine(workMax)
  const twin = new Twin(workMax)
  for (const entry of story) {
    const applied = machine.apply(entry)
    assert.deepEqual(appliedInWords(applied), twin.apply(entry))
    assert.deepEqual(membersOf(machine), twin.membersById())
    assert.deepEqual(disksOf(machine), twin.disksByNode())
    assert.equal(machine.founding.id, twin.foundingId)
    if (machine.hasWorkLeft || entry === story.at(-1))
      assert.deepEqual(namesInWords(machine), twinNamesInWords(twin))
    applied.replies.forEach((reply, k) => {
      count(`${entry.commands[k]!.op}: ${outcome(reply)}`)
    })
    for (const { kind, reason } of applied.changes) count(`${kind} ${reason}`)
  }
  assert.deepEqual(interventionsInWords(machine), twin.interventions)
  for (const { id, losses } of twin.sessions) {
    const known = machine.sessions.get(id)!.losses.map(({ token, note }) => `${token} '${note}'`)
    assert.deepEqual(known, losses)
  }
  for (const [rule, times] of twin.tally) count(rule, times)
}

describe('the machine', () => {
  it('replies like the naive model to random commands, and keeps its invariants', (t) => {
    const numRuns = 1_500
    fc.assert(
      fc.property(entries, (story) => play(story)),
      { numRuns },
    )
    for (const [what] of OFTEN_ENOUGH) t.diagnostic(`${what}: ${tally.get(what) ?? 0} times`)
    const seldom = OFTEN_ENOUGH.filter(([what, times]) => (tally.get(what) ?? 0) < (times * numRuns) / 1_000)
    assert.deepEqual(
      seldom.map(([what, times]) => `${what}: ${tally.get(what) ?? 0}, not ${times}`),
      [],
    )
  })

  for (const workMax of [1, 2, 5])
    it(`replies like the model with a budget of ${workMax} for each entry`, () => {
      fc.assert(
        fc.property(entriesWith(workMax), (story) => play(story, workMax)),
        { numRuns: 300 },
      )
      for (const level of [2, 4])
        assert.ok(
          tally.get(`left to the next entry at level ${level}`)! > 50,
          'entries leave something to the next',
        )
    })

  it('replies like the model when many claims end at once and commands meet what is left of them', () => {
    tally.clear()
    for (const workMax of [1, 2])
      fc.assert(
        fc.property(crowdedEntriesWith(workMax), (story) => play(story, workMax)),
        { numRuns: 200 },
      )
    assert.deepEqual(
      WITH_LEFTOVERS.filter((what) => !tally.has(what)),
      [],
    )
  })

  it('replies like the model when adapters swap keys on the names of native claims', () => {
    tally.clear()
    for (const workMax of [1, 2, LIMITS.workMax])
      fc.assert(
        fc.property(keyEntriesWith(workMax), (story) => play(story, workMax)),
        { numRuns: 150 },
      )
    assert.deepEqual(
      WITH_KEYS.filter((what) => !tally.has(what)),
      [],
    )
  })

  it('replies like the model when free names are taken and semaphores are resized', () => {
    tally.clear()
    for (const workMax of [1, 2, LIMITS.workMax])
      fc.assert(
        fc.property(poolEntriesWith(workMax), (story) => play(story, workMax)),
        { numRuns: effort(80, 1_500) },
      )
    assert.deepEqual(
      WITH_POOLS.filter((what) => !tally.has(what)),
      [],
    )
  })

  it('replies like the model to a deadlock at the end of a long queue', () => {
    tally.clear()
    const owners = [...Array.from({ length: 40 }, () => ''), 'p', 'p']
    const claims = owners.map((owner, slot) => acquire(1, { slot, options: options({ owner }) }))
    play([{ at: 10, commands: [RAISE, open(101, 1_000), ...claims] }])
    assert.equal(tally.get('acquire: DEADLOCK'), 1)
  })

  it('replies like the model while an expired result is kept for its waiters', () => {
    tally.clear()
    const work = (slot: number, fingerprint: string) =>
      acquire(1, { slot, options: options({ fingerprint }) })
    for (let length = 1; length <= 12; length++) {
      const claims = Array.from({ length }, (_, slot) => work(slot, 'work'))
      const done = release(1, 1, { slot: 20, cooldownMs: 70, result: { result: 'done', resultTtlMs: 60 } })
      const story = [
        { at: 10, commands: [RAISE, open(101, 1_000), ...claims] },
        { at: 10, commands: [done] },
        { at: 100, commands: [work(21, 'other'), work(22, 'other')] },
      ]
      play(story, 2)
    }
    assert.ok(tally.has('acquire: CONFLICT'))
  })

  it('has the same state however the log is divided into entries', () => {
    const property = fc.property(entries, (story) => {
      const whole = new CheckedMachine()
      const cut = new CheckedMachine()
      for (const { at, commands } of story) {
        const together = appliedInWords(whole.apply({ at, commands }))
        const apart = commands.map((each) => appliedInWords(cut.apply({ at, commands: [each] })))
        if (commands.length === 0) apart.push(appliedInWords(cut.apply({ at, commands })))
        for (const said of ['replies', 'events', 'changes'] as const) {
          assert.deepEqual(
            apart.flatMap((each) => each[said]),
            together[said],
          )
        }
      }
      assert.deepEqual({ ...portrait(cut), digest: 0 }, { ...portrait(whole), digest: 0 })
    })
    fc.assert(property, { numRuns: effort(60, 300) })
  })
})
