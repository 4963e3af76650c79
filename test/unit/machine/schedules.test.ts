/** The cases that the random stories of the model's test meet rarely or never. */
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { conditionOf } from '../../../src/cluster/schedules/condition.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Command } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { Machine } from '../../../src/machine/machine.js'
import { nextStep } from '../../../src/machine/schedules/next-step.js'
import { DAY_MS, LogWriter, type RequestWriter } from '../../releases/record/log-writer.js'
import { outcome } from './commands.js'
import { advance, finishRun, offer } from './schedule-commands.js'

const HOUR_MS = 3_600_000
const NOON = Date.UTC(2028, 1, 29, 12)
const JOB = 'team/job'

/** A host waits for the hourly job, a second before noon. */
function beforeNoon(level = FEATURE_LEVEL): { log: LogWriter; host: RequestWriter } {
  const log = new LogWriter()
  log.append([{ op: 'raiseFeatureLevel', level }])
  log.append([advance(NOON - 1_000, [])])
  const host = log.open()
  log.append([offer(host.next(), JOB)])
  return { log, host }
}

const close = ({ session, key }: RequestWriter) => ({ op: 'closeSession', session, key }) as const
const linesOf = ({ machine }: LogWriter) =>
  machine.schedules.get(JOB)!.runs.map((run) => [(run.dueMs - NOON) / HOUR_MS, run.outcome, run.reason])
const momentOf = ({ machine }: LogWriter) => machine.schedules.clock.momentAt(machine.at)
const isLate = (log: LogWriter) =>
  conditionOf(log.machine.scheduleReading, log.machine.schedules.get(JOB)!, momentOf(log)) === 'overdue'

describe('the name of a schedule', () => {
  it('gets no record of once in any way, so its next run begins', () => {
    const { log, host } = beforeNoon()
    const other = log.open()
    const work = { run: 7, ttlMs: DAY_MS, description: '', repeatable: true }
    const late = { ...finishRun(other.next(), JOB), run: 7, result: '1', repeatable: true, ttlMs: DAY_MS }
    const replies = log.append([
      other.acquire(JOB, { fingerprint: '' }, { work }),
      {
        op: 'settle',
        ...other.next(),
        name: JOB,
        note: '',
        result: '1',
        notDone: false,
        token: 0,
        ttlMs: DAY_MS,
      },
      late,
      other.acquire(`${JOB}/2028-02-29T11:00:00.000Z`, { fingerprint: '' }, { work }),
    ])
    assert.deepEqual(replies.map(outcome), ['CONFLICT', 'CONFLICT', 'done', 'granted'])
    assert.deepEqual(replies[2], { kind: 'done', count: 0 })
    log.append([advance(NOON, [JOB], { dueMs: NOON })], 1_000)
    assert.equal(log.append([offer(host.next(), JOB)])[0]!.kind, 'began')
  })
})

describe('hosts of 0.10.0 that wait for the running and for the pending time at level 8', () => {
  it('leave no cooldown on the first key when its run has ended', () => {
    const log = new LogWriter()
    log.append([{ op: 'raiseFeatureLevel', level: 8 }])
    log.append([advance(NOON - 1_000, [])])
    const [slow, next, runner, old] = [log.open(), log.open(), log.open(), log.open()]
    log.append([slow, next].map((host) => offer(host.next(), JOB, { queues: true })))
    log.append([advance(NOON, [JOB], { dueMs: NOON })], 1_000)
    // The first reservation lapses, so any host may begin the run, and the second reservation outlasts that.
    log.append([advance(NOON + 2_000, [JOB])], 2_000)
    assert.equal(log.append([offer(runner.next(), JOB, { queues: true })])[0]!.kind, 'began')
    log.append([advance(NOON + 2_000, [JOB], { dueMs: NOON + 1_000 })])
    const keys = [NOON, NOON + 1_000].map((dueMs) => `${JOB}@${new Date(dueMs).toISOString()}`)
    const work = { run: 7, ttlMs: DAY_MS, description: '', repeatable: false }
    log.append(keys.map((key) => old.acquire(key, { fingerprint: '' }, { work, waitMs: 0 })))
    const inCooldown = () => keys.map((key) => log.machine.claims.queues.get(key)?.cooldown !== undefined)
    assert.deepEqual(inCooldown(), [true, true])
    log.append([finishRun(runner.next(), JOB)])
    assert.deepEqual(inCooldown(), [false, true])
  })
})

describe('a time that a host of 0.10.0 has begun at level 8', () => {
  /** Returns what a new host hears when it offers after noon. */
  function replyAfter(end: (old: RequestWriter, key: string) => Command) {
    const { log, host } = beforeNoon(8)
    const [old, key] = [log.open(), `${JOB}@${new Date(NOON).toISOString()}`]
    const work = { run: 1, ttlMs: DAY_MS, description: '', repeatable: false }
    assert.equal(outcome(log.append([old.acquire(key, { fingerprint: '' }, { work })])[0]!), 'granted')
    log.append([close(host), end(old, key), advance(NOON, [JOB], { dueMs: NOON })], 1_000)
    assert.deepEqual(linesOf(log), [[0, 'skipped', 'oldHost']])
    return log.append([offer(log.open().next(), JOB)])[0]!
  }

  it('is reported as interrupted if that host has left no outcome', () => {
    assert.partialDeepStrictEqual(replyAfter(close), { kind: 'reported', about: 'interrupted', dueMs: NOON })
  })

  it('is not reported if that host has finished it', () => {
    assert.equal(replyAfter((old, key) => finishRun(old.next(), key)).kind, 'queued')
  })
})

describe('a schedule without a host', () => {
  function leftAtNoon(): LogWriter {
    const { log, host } = beforeNoon()
    log.append([close(host), advance(NOON, [JOB], { dueMs: NOON })], 1_000)
    return log
  }

  it('is overdue after a minute, and a host that comes within the hour gets the run', () => {
    const log = leftAtNoon()
    assert.equal(isLate(log), false)
    log.append([], HOUR_MS - 1_000)
    assert.equal(isLate(log), true)
    assert.equal(log.append([offer(log.open().next(), JOB)])[0]!.kind, 'began')
    assert.equal(isLate(log), false)
  })

  it('records the time as skipped after an hour, stays overdue, and tells the next host', () => {
    const log = leftAtNoon()
    log.append([advance(NOON + HOUR_MS + 1, [JOB])], HOUR_MS + 1)
    assert.deepEqual(linesOf(log), [[0, 'skipped', 'noHost']])
    assert.equal(isLate(log), true)
    const [reply] = log.append([offer(log.open().next(), JOB)])
    assert.deepEqual(reply, { kind: 'reported', about: 'skipped', reason: 'noHost', dueMs: NOON })
  })

  it('is forgotten after 31 days, and not earlier, whatever the leader proposes', () => {
    const log = leftAtNoon()
    log.append([advance(NOON + 30 * DAY_MS, [JOB], { isAbandoned: true })], 30 * DAY_MS)
    assert.equal(log.machine.schedules.size, 1)
    log.append([advance(NOON + 31 * DAY_MS, [JOB], { isAbandoned: true })], DAY_MS)
    assert.equal(log.machine.schedules.size, 0)
  })
})

describe('a schedule whose times were replaced', () => {
  const PERIOD = { cron: '', timeZone: '', everyMs: 60_000 }
  const kindOf = (log: LogWriter, command: Command) => log.append([command])[0]!.kind

  for (const queues of [false, true])
    it(`goes on with its period while a time of cron waits for a host, ${queues ? 'with' : 'without'} queue`, () => {
      const { log, host: old } = beforeNoon()
      const host = log.open()
      const offerPeriod = () => offer(host.next(), JOB, { ...PERIOD, queues })
      log.append([close(old), offerPeriod(), finishRun(host.next(), JOB), offerPeriod()])
      log.append([advance(NOON, [JOB], { dueMs: NOON })], 1_000)
      const step = nextStep(log.machine.scheduleReading, log.machine.schedules.get(JOB)!, momentOf(log))
      assert.deepEqual(step, { kind: 'wait', ms: 59_000, isReady: true })
      log.append([advance(NOON + 59_000, [JOB])], 59_000)
      assert.equal(kindOf(log, offerPeriod()), 'began')
      assert.deepEqual(linesOf(log).at(-1), [0, 'skipped', 'dropped'])
    })

  it('can be run on request while its old period waits for a host', () => {
    const { log, host } = beforeNoon()
    const old = log.open()
    log.append([offer(old.next(), JOB, PERIOD), finishRun(old.next(), JOB), close(old)])
    log.append([advance(NOON + 59_000, [JOB])], 60_000)
    assert.equal(log.machine.schedules.get(JOB)!.pending?.dueMs, 0)
    assert.equal(kindOf(log, { op: 'runSchedule', ...log.open().next(), name: JOB, dueMs: 0 }), 'runDue')
    log.append([advance(NOON + 59_000, [JOB])])
    assert.equal(kindOf(log, offer(host.next(), JOB)), 'began')
  })
})

describe('a restored schedule', () => {
  function restored({ machine }: LogWriter): LogWriter {
    const fresh = machine.restoredCluster(NOON)
    const records = [fresh.beginCheckpoint(), ...fresh.dirtyRecords.take(100)]
    const log = new LogWriter(Machine.restore(records.map(({ key, fields }) => [key, fields!] as const)))
    log.append([{ op: 'foundCluster', foundingId: 2, wallMs: NOON + 3 * HOUR_MS, tokensFromClock: false }])
    return log
  }

  it('repeats neither the run in progress nor the times since the backup, and runs the next time', () => {
    const { log: old, host } = beforeNoon()
    old.append([advance(NOON, [JOB], { dueMs: NOON })], 1_000)
    assert.equal(old.append([offer(host.next(), JOB, { repeatable: true })])[0]!.kind, 'began')
    const log = restored(old)
    const missed = { firstMissedMs: NOON + HOUR_MS, lastMissedMs: NOON + 2 * HOUR_MS }
    log.append([advance(NOON + 3 * HOUR_MS + 5, [JOB], { dueMs: NOON + 3 * HOUR_MS, ...missed })])
    assert.deepEqual(linesOf(log), [
      [0, 'interrupted', 'restored'],
      [3, 'skipped', 'restored'],
    ])
    log.append([advance(NOON + 4 * HOUR_MS, [JOB], { dueMs: NOON + 4 * HOUR_MS })], HOUR_MS)
    assert.equal(log.machine.schedules.get(JOB)!.pending?.dueMs, NOON + 4 * HOUR_MS)
  })
})

describe('with access control', () => {
  function guarded(): LogWriter {
    const { log, host } = beforeNoon()
    log.append([advance(NOON, [JOB], { dueMs: NOON }), offer(host.next(), JOB)], 1_000)
    const roles = ['team', 'other'].map((name) => ({
      name,
      rules: [{ effect: 'allow', verb: 'acquire', prefix: `${name}/` }] as const,
      quota: DEFAULT_USER_QUOTA,
    }))
    log.setPolicy({ roles })
    return log
  }
  const codes = (replies: readonly object[]) => replies.map((reply) => 'code' in reply && reply.code)

  it('lets only those who may force its name start or forget a schedule', () => {
    const log = guarded()
    const member = log.open(DAY_MS, { name: 'ann', roles: ['team'] })
    const replies = log.append([
      { op: 'runSchedule', ...member.next(), name: JOB, dueMs: 0 },
      { op: 'forgetSchedule', ...member.next(), name: JOB },
    ])
    assert.deepEqual(codes(replies), ['PERMISSION_DENIED', 'PERMISSION_DENIED'])
  })

  it('refuses the offer and the outcome of a stranger, even with the number of the run', () => {
    const log = guarded()
    const stranger = log.open(DAY_MS, { name: 'eve', roles: ['other'] })
    const replies = log.append([offer(stranger.next(), JOB), finishRun(stranger.next(), JOB)])
    assert.deepEqual(codes(replies), ['PERMISSION_DENIED', 'PERMISSION_DENIED'])
  })
})
