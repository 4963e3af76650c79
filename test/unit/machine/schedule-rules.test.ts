/** The rules of feature level 9. Where a test takes a level, it also shows that level 8 stays as it was. */
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, Offer } from '../../../src/machine/commands/command.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import { change } from '../../../src/machine/schedules/changes.js'
import { DAY_MS, LogWriter, type RequestWriter } from '../../releases/record/log-writer.js'
import { outcome } from './commands.js'
import { advance, finishRun, offer } from './schedule-commands.js'

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000]
const NOON = Date.UTC(2028, 1, 29, 12)
const JOB = 'job'

/** One hourly schedule, from a second before noon on. */
class Job {
  readonly log = new LogWriter()

  constructor(level = 9) {
    this.log.append([{ op: 'raiseFeatureLevel', level }])
    this.log.append([advance(NOON - 1_000, [])])
  }

  get record() {
    return this.log.machine.schedules.get(JOB)!
  }

  get wallMs(): number {
    return this.log.machine.schedules.clock.momentAt(this.log.machine.at).wallMs
  }

  /** Each line has its first and last time in hours after noon. */
  get lines(): string[] {
    const hours = (ms: number) => (ms - NOON) / HOUR_MS
    return this.record.runs.map(({ firstDueMs, dueMs, outcome, reason }) =>
      `${firstDueMs ? `${hours(firstDueMs)} to ` : ''}${hours(dueMs)} ${outcome} ${reason}`.trim(),
    )
  }

  do(command: Command) {
    const [reply] = this.log.append([command])
    checkMachine(this.log.machine)
    return reply!
  }

  /** Offers as a client does: it asks again after each report. */
  offer(host: RequestWriter, chosen: Partial<Offer> = {}) {
    for (;;) {
      const reply = this.do(offer(host.next(), JOB, chosen))
      if (reply.kind !== 'reported') return reply
    }
  }

  pass(ms: number): void {
    this.log.append([advance(this.wallMs + ms, [JOB])], ms)
  }

  /** The time comes punctually, or `lateMs` late after an outage, in which the cluster clock stands still. */
  due(hour: number, lateMs = 0): void {
    const dueMs = NOON + hour * HOUR_MS
    this.log.append([advance(dueMs + lateMs, [JOB], { dueMs })], lateMs > 0 ? 0 : dueMs - this.wallMs)
  }

  /** Returns the host, which has begun the run of noon. */
  begin(chosen: Partial<Offer> = {}): RequestWriter {
    const host = this.log.open()
    this.offer(host, chosen)
    this.due(0)
    assert.equal(this.offer(host, chosen).kind, 'began')
    return host
  }

  close({ session, key }: RequestWriter): void {
    this.do({ op: 'closeSession', session, key })
  }

  runNow(dueMs = 0) {
    return this.do({ op: 'runSchedule', ...this.log.open().next(), name: JOB, dueMs })
  }
}

const began = (hour: number) => ({ kind: 'began', dueMs: NOON + hour * HOUR_MS })
const notDone = (host: RequestWriter) => ({
  ...finishRun(host.next(), JOB),
  result: undefined,
  notDone: true,
})
const period = (everyMs: number) => ({ cron: '', timeZone: '', everyMs })

describe('a repeat', () => {
  for (const [level, kind] of [
    [8, 'queued'],
    [9, 'began'],
  ] as const)
    it(`of a run that took more than an hour gets the reply ${kind} at level ${level}`, () => {
      const job = new Job(level)
      const host = job.begin({ repeatable: true })
      job.pass(70 * MINUTE_MS)
      job.do(notDone(host))
      assert.equal(job.offer(job.log.open(), { run: 2 }).kind, kind)
    })

  for (const [level, waitMs] of [
    [8, 10 * MINUTE_MS],
    [9, 4 * MINUTE_MS],
  ] as const)
    it(`waits ${waitMs} ms at level ${level}, if its host is lost after six of the ten minutes of atLeast`, () => {
      const job = new Job(level)
      const host = job.log.open(3 * MINUTE_MS)
      const chosen = { repeatable: true, atLeastMs: 10 * MINUTE_MS }
      job.offer(host, chosen)
      job.due(0)
      job.offer(host, chosen)
      for (let minutes = 0; minutes < 6; minutes++) {
        job.do({ op: 'keepAlive', session: host.session, key: host.key })
        job.pass(MINUTE_MS)
      }
      job.close(host)
      const next = job.log.open()
      job.pass(waitMs - 1)
      assert.equal(job.offer(next, chosen).kind, 'queued')
      job.pass(1)
      assert.equal(job.offer(next, chosen).kind, 'began')
    })

  it('counts an outage toward atLeast', () => {
    const job = new Job()
    const [host, chosen] = [job.log.open(MINUTE_MS), { repeatable: true, atLeastMs: 10 * MINUTE_MS }]
    job.offer(host, chosen)
    job.due(0)
    job.offer(host, chosen)
    job.close(host)
    job.log.append([advance(NOON + 10 * MINUTE_MS, [JOB])], MINUTE_MS)
    assert.partialDeepStrictEqual(job.offer(job.log.open(), chosen), began(0))
  })

  it('is owed only from the moment at which a long run was given back', () => {
    const job = new Job()
    const host = job.begin({ repeatable: true })
    job.pass(30 * MINUTE_MS)
    job.do(notDone(host))
    assert.equal(job.record.owedSinceMs, job.wallMs)
  })

  it('follows a line for the run that was given back, which is not a failure', () => {
    const job = new Job()
    job.do(notDone(job.begin({ repeatable: true })))
    assert.deepEqual(
      [job.lines, job.record.hasFailed, job.record.reports],
      [['0 interrupted givenBack'], false, []],
    )
  })
})

describe('a time that comes late during a run', () => {
  it('is skipped at once at level 8', () => {
    const job = new Job(8)
    job.begin()
    job.due(1, 5_000)
    assert.deepEqual(job.lines, ['1 skipped running'])
  })

  it('begins when the host has said that the run has ended', () => {
    const job = new Job()
    const host = job.begin()
    job.due(1, 5_000)
    job.do(finishRun(host.next(), JOB))
    assert.partialDeepStrictEqual(job.offer(host, { run: 2 }), began(1))
    assert.deepEqual(job.lines, ['0 succeeded'])
  })

  it("is skipped after twice the TTL of the run's session", () => {
    const job = new Job()
    const host = job.log.open(10_000)
    job.offer(host)
    job.due(0)
    job.offer(host)
    job.due(1, 5_000)
    for (const ms of [9_000, 9_000, 1_999]) {
      job.do({ op: 'keepAlive', session: host.session, key: host.key })
      job.pass(ms)
    }
    assert.deepEqual(job.lines, [])
    job.pass(1)
    assert.deepEqual(job.lines, ['1 skipped running'])
  })

  it('is skipped at once if it is punctual', () => {
    const job = new Job()
    job.begin()
    job.due(1)
    assert.deepEqual(job.lines, ['1 skipped running'])
  })

  it('also waits if it is punctual, but the run has been through an outage', () => {
    const job = new Job()
    const host = job.begin()
    job.due(1, 500)
    job.do(finishRun(host.next(), JOB))
    assert.partialDeepStrictEqual(job.offer(host, { run: 2 }), began(1))
  })

  it('begins after the repeat of that run', () => {
    const job = new Job()
    const host = job.begin({ repeatable: true })
    job.due(1, 5_000)
    job.do(notDone(host))
    assert.partialDeepStrictEqual(job.offer(host), began(0))
    job.do(finishRun(host.next(), JOB))
    assert.partialDeepStrictEqual(job.offer(host, { run: 2 }), began(1))
  })

  it('is not lost if a late outcome makes the repeat needless', () => {
    const job = new Job()
    const host = job.begin({ repeatable: true })
    job.due(1, 5_000)
    job.close(host)
    const again = job.log.open()
    job.do(finishRun(again.next(), JOB))
    assert.partialDeepStrictEqual(job.offer(again, { run: 2 }), began(1))
    assert.deepEqual(job.lines, ['0 succeeded'])
  })

  it('has the report of its skip withheld until the offers from before the outage have expired', () => {
    const job = new Job()
    job.offer(job.log.open(10_000))
    job.log.hold([job.log.open().acquire(JOB)])
    job.due(0, 5_000)
    assert.partialDeepStrictEqual(job.record.reports, [
      { reason: 'held', notBeforeAt: job.log.machine.at + 20_000 },
    ])
  })
})

describe('a shorter period', () => {
  for (const [level, kind] of [
    [8, 'queued'],
    [9, 'began'],
  ] as const)
    it(`gets the reply ${kind} after its own length at level ${level}`, () => {
      const job = new Job(level)
      const old = job.log.open()
      job.offer(old, period(DAY_MS))
      job.do(finishRun(old.next(), JOB))
      job.pass(10_000)
      assert.equal(job.offer(job.log.open(), period(10_000)).kind, kind)
    })

  it('applies if its host has waited while an old one had the run', () => {
    const job = new Job()
    const [old, host] = [job.log.open(), job.log.open()]
    job.offer(old, period(DAY_MS))
    job.do(finishRun(old.next(), JOB))
    job.offer(old, period(DAY_MS))
    job.offer(host, period(10_000))
    job.pass(10_000)
    assert.equal(job.offer(old, period(DAY_MS)).kind, 'began')
    job.do(finishRun(old.next(), JOB))
    assert.equal(job.record.period!.lengthMs, 10_000)
  })

  it('is not taken for one after a run has outlasted its period', () => {
    const job = new Job()
    const host = job.log.open()
    job.offer(host, period(10_000))
    job.pass(25_000)
    job.do(finishRun(host.next(), JOB))
    assert.equal(job.offer(host, period(10_000)).kind, 'queued')
  })
})

describe('the correction of a wall clock', () => {
  for (const [doubtMs, reply] of [
    [0, 'began'],
    [10 * MINUTE_MS, 'TIMEOUT'],
  ] as const)
    it(`gets the reply ${reply} within atLeast, if the clock had a doubt of ${doubtMs} ms`, () => {
      const job = new Job()
      const own = { ...period(0), atLeastMs: 5 * MINUTE_MS }
      const host = job.log.open()
      const tryOnce = () => outcome(job.do({ ...offer(host.next(), JOB, own), waitMs: 0 }))
      job.do({ ...advance(NOON - 10 * MINUTE_MS, []), doubtMs })
      assert.equal(tryOnce(), 'began')
      job.do(finishRun(host.next(), JOB))
      job.log.append([advance(NOON + 3_000, [])], 3_000)
      assert.equal(tryOnce(), reply)
    })
})

describe('skipped times', () => {
  it('share a line, so that the run before them stays in the record', () => {
    const job = new Job()
    const host = job.begin()
    job.do(finishRun(host.next(), JOB, true))
    job.do({ op: 'suspend', ...host.next(), name: JOB, note: '', forMs: undefined })
    for (let hour = 1; hour <= 22; hour++) job.due(hour)
    assert.deepEqual(job.lines, ['0 failed', '1 to 22 skipped suspended'])
  })

  it('do not share a line across a run that is still in progress', () => {
    const job = new Job()
    const host = job.log.open()
    job.offer(host)
    const afterOutage = (hour: number) => {
      const [dueMs, missedMs] = [NOON + hour * HOUR_MS, NOON + (hour - 1) * HOUR_MS]
      job.do(advance(dueMs, [JOB], { dueMs, firstMissedMs: missedMs, lastMissedMs: missedMs }))
    }
    afterOutage(1)
    job.offer(host)
    afterOutage(3)
    assert.deepEqual(job.lines, ['0 skipped missed', '2 skipped missed'])
  })
})

describe('a run on request', () => {
  function failedAtNoon(level = 9): [Job, RequestWriter] {
    const job = new Job(level)
    const host = job.begin()
    job.do(finishRun(host.next(), JOB, true))
    job.offer(host)
    job.pass(3 * HOUR_MS)
    return [job, host]
  }

  it('has the time of the run that has failed, and an hour from the request', () => {
    const [job, host] = failedAtNoon()
    assert.deepEqual(job.runNow(), { kind: 'runDue', dueMs: NOON })
    job.pass(0)
    assert.partialDeepStrictEqual(job.offer(host), began(0))
    job.do(finishRun(host.next(), JOB))
    job.offer(host)
    assert.deepEqual(job.runNow(), { kind: 'runDue', dueMs: job.wallMs })
  })

  it('has the present time at level 8, which refuses an earlier one', () => {
    const [job] = failedAtNoon(8)
    assert.equal(outcome(job.runNow(NOON)), 'UNSUPPORTED')
    assert.deepEqual([job.runNow(), job.record.pending!.dueMs], [{ kind: 'done', count: 1 }, job.wallMs])
  })

  it('has an earlier time that it is given, and no later one', () => {
    const [job] = failedAtNoon()
    assert.equal(outcome(job.runNow(job.wallMs + 1)), 'CONFLICT')
    assert.deepEqual(job.runNow(NOON - HOUR_MS), { kind: 'runDue', dueMs: NOON - HOUR_MS })
  })

  for (const [level, runner] of [
    [8, 'period'],
    [9, 'cron'],
  ] as const)
    it(`goes to the host with ${runner} at level ${level}, if a host with a period has waited longer`, () => {
      const job = new Job(level)
      const hosts = { period: job.log.open(), cron: job.log.open() }
      assert.equal(job.offer(hosts.period, period(DAY_MS)).kind, 'began')
      job.do(finishRun(hosts.period.next(), JOB))
      job.offer(hosts.period, period(DAY_MS))
      job.offer(hosts.cron)
      job.runNow()
      job.pass(0)
      const reserved = job.log.machine.claims.get(job.record.reservation!.claim)!
      assert.equal(reserved.session, hosts[runner].session)
    })

  it('is refused while the name is held, unless it would wait', () => {
    const [job, host] = failedAtNoon()
    job.log.hold([job.log.open().acquire(JOB)])
    assert.deepEqual([outcome(job.runNow()), job.record.pending], ['CONFLICT', undefined])
    job.offer(host, { queues: true })
    assert.equal(outcome(job.runNow()), 'runDue')
  })
})

describe('a host of 0.10.0', () => {
  const keyAt = (hour: number) => `${JOB}@${new Date(NOON + hour * HOUR_MS).toISOString()}`
  const take = (old: RequestWriter, key: string) => {
    const work = { run: 7, ttlMs: DAY_MS, description: '', repeatable: true }
    return old.acquire(key, { fingerprint: '' }, { work, waitMs: undefined })
  }
  const RAISE = { op: 'raiseFeatureLevel', level: 9 } as const

  it('is refused the key of a time, which means nothing without a cron expression', () => {
    const job = new Job()
    const host = job.log.open()
    job.offer(host, period(DAY_MS))
    assert.equal(outcome(job.do(take(host, keyAt(-1)))), 'granted')
    job.offer(host)
    assert.equal(outcome(job.do(take(host, keyAt(0)))), 'CONFLICT')
  })

  it('is refused when the level rises while it waits for the time that runs', () => {
    const job = new Job(8)
    job.begin()
    assert.equal(job.do(take(job.log.open(), keyAt(0))).kind, 'queued')
    job.do(RAISE)
    const { events } = job.log.entries.at(-1)!.result
    assert.partialDeepStrictEqual(events, [{ kind: 'decided', outcome: { code: 'CONFLICT' } }])
    assert.equal(job.log.machine.claims.queues.get(keyAt(0)), undefined)
  })

  it('keeps a time that it has taken before the first new host has come', () => {
    const job = new Job()
    assert.equal(job.do(take(job.log.open(), keyAt(0))).kind, 'granted')
    job.offer(job.log.open())
    job.due(0)
    assert.deepEqual([job.lines, job.record.pending], [['0 skipped oldHost'], undefined])
  })

  for (const isDue of [true, false])
    it(`keeps a time that it holds when the level rises ${isDue ? 'after' : 'before'} that is due`, () => {
      const job = new Job(8)
      const host = job.log.open()
      job.offer(host)
      assert.equal(job.do(take(job.log.open(), keyAt(0))).kind, 'granted')
      if (!isDue) job.do(RAISE)
      job.due(0)
      job.do(RAISE)
      assert.deepEqual([job.lines, job.record.pending], [['0 skipped oldHost'], undefined])
      job.due(1)
      assert.partialDeepStrictEqual(job.offer(host), began(1))
    })
})

describe('each transition', () => {
  it('stops the machine if it would let a time run again, or two runs overlap', () => {
    const job = new Job()
    job.begin()
    const [context, { begun }] = [job.log.machine.scheduleReading, job.record]
    assert.throws(() => change(context, job.record, { lastDueMs: NOON - 1 }), /only moves forward/)
    assert.throws(() => change(context, job.record, { begun: { ...begun, token: 99 } }), /has ended/)
    const pending = { ...begun!.pending, dueMs: NOON + 1 }
    assert.throws(() => change(context, job.record, { pending }), /cannot become due again/)
  })
})
