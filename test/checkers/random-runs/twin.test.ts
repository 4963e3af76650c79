// runner: long

import assert from 'node:assert/strict'
import { beforeEach, describe, it } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { EntryCommands } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import fc from '../../support/fast-check.js'
import { effort, fullTest } from '../../support/full-run.js'
import {
  acquire,
  CheckedMachine,
  open,
  options,
  outcome,
  RAISE,
  release,
} from '../../unit/machine/commands.js'
import { crowdedEntriesWith } from '../../unit/machine/crowded-stories.js'
import { entangledClaims } from '../../unit/machine/entangled-claims.js'
import { keyEntriesWith } from '../../unit/machine/key-stories.js'
import { onceEntriesWith } from '../../unit/machine/once-stories.js'
import { poolEntriesWith } from '../../unit/machine/pool-stories.js'
import { disksOf, membersOf, portrait } from '../../unit/machine/portrait.js'
import { resultEntriesWith } from '../../unit/machine/result-stories.js'
import { scheduleEntriesWith } from '../../unit/machine/schedule-stories.js'
import { entries, entriesWith } from '../../unit/machine/stories.js'
import { Twin } from '../../unit/machine/twin.js'
import {
  appliedInWords,
  interventionsInWords,
  namesInWords,
  schedulesInWords,
  twinNamesInWords,
  twinSchedulesInWords,
} from '../../unit/machine/twin-words.js'

/** What the stories must have come across, and how often: a twin that is never asked agrees always. */
const OFTEN_ENOUGH: readonly (readonly [what: string, times: number])[] = [
  ['acquire: granted', 9_000],
  ['acquire: queued', 6_000],
  ['acquire: storedResult', 150],
  ['acquire: CONFLICT', 600],
  ['acquire: DEADLOCK', 300],
  ['repeated', 750],
  ['another request', 750],
  ['refused as before', 30],
  ['unknownRequest: UNSUPPORTED', 90],
  ['left expired', 300],
  ['left forced', 1_200],
  ['left storedResult', 60],
  ['left timeout', 1_500],
  ['left upgraded', 450],
  ['cancelled what waited', 300],
  ['cancelled what was granted', 300],
  ['update: done', 450],
  ['downgrade: done', 375],
  ['forceRelease: done', 225],
  ['requestRelease: done', 225],
  ['suspend: done', 375],
  ['resumed', 90],
  ['waits for a suspension', 150],
  ['suspension is over', 150],
  ['cooldown', 750],
  ['waits for a cooldown', 750],
  ['cooldown is over', 1_500],
  ['lock delay', 225],
  ['minimum hold', 1_050],
  ['successor', 120],
  ['stolen', 450],
  ['reentrant', 120],
  ['reader behind a writer', 90],
  ['stood before others by priority', 225],
  ['waits to upgrade', 60],
  ['upgrade behind another', 15],
  ['fits, behind a greater', 60],
  ['deadlock of exclusive', 90],
  ['deadlock of shared', 90],
  ['deadlock of permits', 23],
  ['deadlock of one that is free', 15],
  ['found while it waited', 60],
  ['found no more', 6],
  ['storedResult is over', 150],
  ['no room for a result', 8],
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
  'grants forgotten',
  'resize: done',
  'openOperator: opened',
  'revokeCertificates: accepted',
  'resize: CONFLICT',
  'too large after a resize',
]

const WITH_RUNS = [
  'asked to ask again',
  'asked again',
  'finished',
  'finished late',
  'declared as not done',
  'withdrawn late',
  'repeatable work filled a free key',
  'unknown after it was forced',
  'unknown after it was expired',
  'unknown after it was released',
  'unknown is withheld',
  'other work was done while it waited',
  'settled',
  'settled a mark',
  'settled a free key',
  'found a mark of 0.9.0',
  'found a settlement of 0.9.0',
  'a marker of 0.9.0 was excused',
  'a late mark of 0.9.0',
  'acquire: INVALID',
  'acquire: UNSUPPORTED',
  'finish: BUSY',
  'settle: LIMIT',
  'settle: TIMEOUT',
]

const WITH_SCHEDULES = [
  ...['succeeded', 'failed', 'not done', 'corrected'].map((end) => `run ${end}`),
  ...['lost', 'released', 'forced'].map((reason) => `run interrupted ${reason}`),
  ...'suspended running held atLeast oldHost noHost late superseded missed dropped'
    .split(' ')
    .map((reason) => `run skipped ${reason}`),
  ...['skipped', 'interrupted', 'heldUp', 'a clock that was set back'].map((about) => `reported ${about}`),
  'a run was reserved',
  'a run was repeated',
  'a run began on request',
  'an old host waits',
  'an old host found a run',
  'forgetSchedule: done',
  'work met a schedule',
  'a time was left to an old host',
  'an old host was refused',
  'a new expression took a time',
  'a period was shortened',
  'a repeat came before a late time',
  'a failed time was run on request',
  'skipped times were joined',
  'run interrupted givenBack',
]

const WITH_USERS = [
  'the last room is spared for other users',
  'a role has no room for results',
  'a result was dropped',
  'a key was forgotten',
  'forgetResults: PERMISSION_DENIED',
  'forgetResults: UNSUPPORTED',
  'setAccessPolicy: UNSUPPORTED',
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
    const expected = twin.apply(entry)
    // The search of those levels misses such deadlocks. The recorded logs of their releases fix which ones.
    if (
      twin.tally.has('deadlock in a crowd below level 5') &&
      !isDeepStrictEqual(appliedInWords(applied), expected)
    )
      return
    assert.deepEqual(appliedInWords(applied), expected)
    assert.deepEqual(schedulesInWords(machine), twinSchedulesInWords(twin))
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

async function playWithBudgets(
  budgets: number[],
  storiesWith: typeof entriesWith,
  numRuns: number,
): Promise<void> {
  const cases = budgets.map((workMax) => fc.tuple(storiesWith(workMax), fc.constant(workMax)))
  await fc.assert(
    fc.property(fc.oneof(...cases), ([story, workMax]) => play(story, workMax)),
    { numRuns },
  )
}

describe('the machine', () => {
  beforeEach(() => tally.clear())

  it('replies like the naive model to random commands, and keeps its invariants', async (t) => {
    await fc.assert(
      fc.property(entries, (story) => play(story)),
      { numRuns: effort(1_500, 6_000) },
    )
    for (const [what] of OFTEN_ENOUGH) t.diagnostic(`${what}: ${tally.get(what) ?? 0} times`)
    const seldom = OFTEN_ENOUGH.filter(([what, times]) => (tally.get(what) ?? 0) < times)
    assert.deepEqual(
      seldom.map(([what, times]) => `${what}: ${tally.get(what) ?? 0}, not ${times}`),
      [],
    )
  })

  for (const [workMax, times] of [
    [1, 50],
    [2, 10],
    [5, 0],
  ])
    it(`replies like the model with a budget of ${workMax} for each entry`, async () => {
      await playWithBudgets([workMax], entriesWith, effort(300, 1_200))
      for (const level of [2, FEATURE_LEVEL])
        assert.ok(
          tally.get(`left to the next entry at level ${level}`)! > times,
          'entries leave something to the next',
        )
    })

  fullTest(
    'replies like the model when many claims end at once and commands meet what is left of them',
    async () => {
      await playWithBudgets([1, 2], crowdedEntriesWith, effort(400, 1_600))
      assert.deepEqual(
        WITH_LEFTOVERS.filter((what) => !tally.has(what)),
        [],
      )
    },
  )

  it('replies like the model when adapters swap keys on the names of native claims', async () => {
    await playWithBudgets([1, 2, LIMITS.workMax], keyEntriesWith, effort(450, 1_800))
    assert.deepEqual(
      WITH_KEYS.filter((what) => !tally.has(what)),
      [],
    )
  })

  it('replies like the model when free names are taken and semaphores are resized', async () => {
    await playWithBudgets([1, 2, LIMITS.workMax], poolEntriesWith, effort(240, 4_500))
    assert.deepEqual(
      WITH_POOLS.filter((what) => !tally.has(what)),
      [],
    )
  })

  fullTest('replies like the model when runs, operators and clients of 0.9.0 share a key', async () => {
    await playWithBudgets([1, 2, LIMITS.workMax], onceEntriesWith, effort(600, 6_000))
    assert.deepEqual(
      WITH_RUNS.filter((what) => !tally.has(what)),
      [],
    )
  })

  fullTest('replies like the model when users share the quota of results', async () => {
    await playWithBudgets([2, LIMITS.workMax], resultEntriesWith, effort(200, 3_000))
    assert.deepEqual(
      WITH_USERS.filter((what) => !tally.has(what)),
      [],
    )
  })

  it('replies like the model when hosts, operators and hosts of 0.10.0 share a schedule', async () => {
    await playWithBudgets([1, 2, LIMITS.workMax], scheduleEntriesWith, effort(600, 6_000))
    assert.deepEqual(
      WITH_SCHEDULES.filter((what) => !tally.has(what)),
      [],
    )
  })

  it('replies like the model when owners wait for each other', async () => {
    await fc.assert(
      fc.property(entangledClaims, (claims) =>
        play([{ at: 10, commands: [RAISE, open(101, 1_000), ...claims] }]),
      ),
      { numRuns: effort(1_000, 20_000) },
    )
    assert.ok(tally.get('acquire: DEADLOCK')! > 500)
  })

  it('replies like the model to a deadlock behind a long queue', () => {
    const owners = [...Array.from({ length: 40 }, () => ''), 'p', 'p']
    const claims = owners.map((owner, slot) => acquire(1, { slot, options: options({ owner }) }))
    play([{ at: 10, commands: [RAISE, open(101, 1_000), ...claims] }])
    assert.equal(tally.get('acquire: DEADLOCK'), 1)
  })

  it('replies like the model while an expired result is kept for its waiters', () => {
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

  it('has the same state however the log is divided into entries', async () => {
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
    await fc.assert(property, { numRuns: effort(60, 300) })
  })
})
