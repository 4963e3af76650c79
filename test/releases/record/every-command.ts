import type { Command } from '../../../src/machine/commands/command.js'
import { acquireAny, resize, SHARED } from '../../unit/machine/commands.js'
import { put } from '../../unit/machine/key-commands.js'
import { advance, finishRun, offer } from '../../unit/machine/schedule-commands.js'
import { ADMIN, DAY_MS, type LogWriter, times } from './log-writer.js'

/**
 * Appends the commands that a founded cluster has not seen yet. Afterwards the machine has every kind of record, and work is
 * left: a grant queue and an eviction.
 */
export function appendEveryCommand(log: LogWriter): void {
  const [one, other, closed, ended] = [log.open(), log.open(), log.open(), log.open()]
  const [written, leading, working, cooling] = log.hold([
    one.acquire('document', { owner: 'editor', reentrant: true, lockDelayMs: 1_000, minHoldMs: 1_000 }),
    one.acquire('leader', { traceParent: 'span' }, { label: 'zählt 🔒', data: 'first' }),
    one.acquire('job', { fingerprint: 'work' }),
    one.acquire(['cooling/1', 'cooling/2']),
    one.acquire('pool', {}, { mode: { kind: 'permits', permits: 3, capacity: 5 } }),
    one.acquire('team', {}, { mode: { kind: 'member' }, data: 'host:1' }),
    ended.acquire('abandoned', { lockDelayMs: DAY_MS }),
  ])
  const note = 'maintenance'
  log.append([
    { op: 'raiseFeatureLevel', level: log.machine.level },
    { op: 'setMemberAddresses', node: 9, peer: '127.0.0.1:1', client: '127.0.0.1:2' },
    { op: 'forgetMember', node: 9 },
    { op: 'unknown' },
    { op: 'unknownRequest', ...one.next() },
    { op: 'keepAlive', session: one.session, key: one.key },
    { op: 'keepAliveSessions', sessions: [one, other].map(({ session, key }) => ({ session, key })) },
    { op: 'setDeadlines', sessions: [{ session: other.session, heardAt: log.machine.at }] },
    { op: 'setResultQuota', quotaBytes: 32 * 1024 * 1024, by: ADMIN },
    { op: 'openOperator', key: 7, label: 'operator', principal: ADMIN },
    {
      op: 'revokeCertificates',
      ifRevision: 0,
      selector: 'name:thief',
      note,
      undo: false,
      shown: [],
      by: ADMIN,
    },
    { op: 'closeSession', session: closed.session, key: closed.key },
    { op: 'endSession', id: ended.session, by: ADMIN },
    { op: 'downgrade', ...one.next(), token: written! },
    { op: 'update', ...one.next(), token: leading!, data: 'second' },
    { ...one.release(working!), result: { result: '"done"', resultTtlMs: DAY_MS } },
    { ...one.release(cooling!), cooldownMs: DAY_MS },
    other.acquire('leader', { priority: 7 }, { waitMs: DAY_MS }),
    { op: 'cancel', ...other.next() },
    { op: 'requestRelease', ...other.next(), name: 'leader', token: 0, note },
    ...['closed', 'reopened'].map(
      (name): Command => ({ op: 'suspend', ...other.next(), name, note, forMs: undefined }),
    ),
    { op: 'resume', ...other.next(), name: 'reopened', note },
    { ...acquireAny(0, ['leader', 'shard/1', 'shard/2'], 2), ...other.next() },
    { ...resize(0, 'pool', 2), ...other.next() },
  ])
  const { policy } = log.machine.access
  log.setPolicy({ ...policy, users: [...policy.users, { name: 'operator', roles: ['admin'] }] }, [
    { role: 'admin', bytes: 1024 * 1024 },
  ])
  appendKeys(log)
  appendRuns(log)
  appendSchedules(log)
  leaveWork(log)
}

/** Leaves a key in each state: running, reserved, done, unknown, settled, and done without its result. One more is forgotten. */
function appendRuns(log: LogWriter): void {
  const [host, waiter] = [log.open(), log.open()]
  const work = (run: number) => ({
    work: { run, ttlMs: DAY_MS, description: `order ${run}`, repeatable: false },
  })
  const keys = ['running', 'reserved', 'done', 'unknown', 'settled', 'dropped', 'forgotten'].map(
    (state) => `run/${state}`,
  )
  const tokens = log.hold(keys.map((key, k) => host.acquire(key, { fingerprint: 'work' }, work(k + 1))))
  const finish = {
    op: 'finish',
    failed: false,
    ttlMs: 0,
    afterSession: 0,
    repeatable: false,
    fingerprint: '',
  } as const
  log.append([
    waiter.acquire('run/reserved', { fingerprint: '' }, work(9)),
    { ...finish, ...host.next(), name: 'run/reserved', run: 2, result: undefined, notDone: true },
    { ...finish, ...host.next(), name: 'run/done', run: 3, result: '"paid"', notDone: false },
    {
      ...finish,
      ...host.next(),
      name: 'run/dropped',
      run: 6,
      result: 'x'.repeat(100),
      notDone: false,
      dropsResult: true,
    },
    { ...finish, ...host.next(), name: 'run/forgotten', run: 7, result: '1', notDone: false },
    { op: 'forgetResults', keys: ['run/forgotten', 'run/running'], upTo: Number.MAX_SAFE_INTEGER, by: ADMIN },
    ...tokens.slice(3, 5).map((token) => host.release(token)),
    {
      op: 'settle',
      ...waiter.next(),
      name: 'run/settled',
      note: 'booked',
      result: '17',
      notDone: false,
      token: 0,
      ttlMs: 0,
    },
  ])
}

/** Leaves a schedule in each state: waiting, reserved, running and failed. */
function appendSchedules(log: LogWriter): void {
  const [host, operator] = [log.open(), log.open()]
  const dueMs = Date.UTC(2028, 1, 29, 12)
  const due = ['reserved', 'running', 'failed'].map((state) => `schedule/${state}`)
  const offers = (names: readonly string[]) => names.map((name) => offer(host.next(), name))
  log.append([advance(dueMs - 1, []), ...offers([...due, 'schedule/waiting', 'schedule/started'])])
  log.append([advance(dueMs, due, { dueMs }), ...offers(due.slice(1))])
  log.append([
    finishRun(host.next(), 'schedule/failed', true),
    { op: 'forgetSchedule', ...operator.next(), name: 'schedule/waiting' },
    { op: 'runSchedule', ...operator.next(), name: 'schedule/started', dueMs: 0 },
  ])
}

function appendKeys(log: LogWriter): void {
  const adapter = log.openAdapter()
  log.append([
    adapter.grantLease('7'),
    adapter.grantLease('8'),
    adapter.swap(put(0, { name: 'key/expiring', ttlMs: DAY_MS })),
    adapter.swap(put(0, { name: 'key/lasting', ttlMs: 0, value: '/wA=', isBinary: true })),
    adapter.swap(put(0, { name: 'key/leased', lease: '7' })),
    ...['7', '8'].map((lease) => adapter.swap(put(0, { name: 'key/queued', key: lease, lease }))),
  ])
}

/** The entry has more work than budget, so most waiters of the released names stay in the grant queue. */
function leaveWork(log: LogWriter): void {
  const [holder, waiter] = [log.open(), log.open()]
  const tokens = log.hold(times(30, (k) => holder.acquire(times(52, (n) => `many/${52 * k + n}`))))
  log.append(times(30 * 52, (k) => waiter.acquire(`many/${k}`)))
  log.append(times(400, () => holder.acquire('evicted', { owner: '.'.repeat(256) }, { mode: SHARED })))
  log.append([
    { op: 'forceRelease', ...waiter.next(), name: 'evicted', token: 0, note: 'stuck' },
    ...tokens.map((token) => holder.release(token)),
  ])
}
