/**
 * Logs whose work does not fit into one entry. Each weight of the budget decides in at least one of them where an entry
 * stops, and so in which entry an event takes place. A new weight needs such a log before the next release.
 */
import type { Command, PolicyRole } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { resize, SHARED } from '../../unit/machine/commands.js'
import { put, remove } from '../../unit/machine/key-commands.js'
import { DAY_MS, type LogWriter, type RequestWriter, times } from './log-writer.js'

const TTL_MS = 1_000
const ROLES = times(16, (k) => `role-${k}`)

/** Lengths from 60 to 68 are on both sides of the length from which a text counts twice. */
const nearLong = (text: string, k: number): string => text.padEnd(60 + (k % 9), '.')
const longest = (text: string): string => text.padEnd(512, '.')
const namesOf = (prefix: string, count: number): string[] => times(count, (k) => `${prefix}/${k}`)

function roleFor(name: string, prefix: string): PolicyRole {
  return { name, rules: [{ effect: 'allow', verb: 'acquire', prefix }], quota: DEFAULT_USER_QUOTA }
}

/** A session with these claims expires, while another one waits with the same claims. */
function takeOver(log: LogWriter, count: number, claim: (by: RequestWriter, k: number) => Command): void {
  for (const by of [log.open(TTL_MS), log.open()]) log.append(times(count, (k) => claim(by, k)))
  log.finishWork(TTL_MS)
  log.finishWork(TTL_MS)
}

function endTogether(log: LogWriter): void {
  const [large, waiter] = [log.open(TTL_MS), log.open()]
  log.append(times(900, (k) => large.acquire(`large/${k}`)))
  log.append(times(300, (k) => waiter.acquire(`large/${3 * k}`)))
  log.append(times(300, (k) => waiter.acquire(`large/${k}`, {}, { waitMs: TTL_MS })))
  const names = times(200, (k) => nearLong(`suspended/${k}`, k))
  log.append(names.map((name) => ({ op: 'suspend', ...waiter.next(), name, note: '', forMs: TTL_MS })))
  log.append(names.map((name) => waiter.acquire(name)))
  for (const [k, small] of times(300, () => log.open(TTL_MS)).entries())
    if (k % 6 === 0) log.append(times(k / 6, () => ({ op: 'cancel', ...small.next() })))
  log.finishWork(TTL_MS)
}

function examineInVain(log: LogWriter): void {
  const [holder, waiter] = [log.open(TTL_MS), log.open()]
  log.append(times(240, (k) => holder.acquire(`name/${k}`)))
  log.append(times(120, (k) => waiter.acquire(longest(`taken/${k}`))))
  const blocked = (k: number) => [
    `name/${2 * k}`,
    longest(`taken/${k}`),
    ...times(3, (n) => longest(`${k}/${n}`)),
  ]
  log.append(times(120, (k) => [waiter.acquire(blocked(k)), waiter.acquire(`name/${2 * k + 1}`)]).flat())
  log.finishWork(TTL_MS)
}

function releaseMany(log: LogWriter): void {
  const [holder, waiter] = [log.open(), log.open()]
  const tokens = log.hold(times(900, (k) => holder.acquire(`many/${k}`)))
  const waits = times(900, (k) => waiter.acquire(`many/${k}`, { owner: `${k}`.padEnd(256, '.') }))
  log.append(waits)
  const cancels = waits
    .filter((_, k) => k > 300 && k % 3 > 0)
    .map(({ session, key, slot, seq }): Command => ({ op: 'cancel', session, key, slot, seq }))
  log.append([...tokens.map((token) => holder.release(token)), ...cancels])
  log.finishWork()
}

function skipCancelled(log: LogWriter): void {
  const [holder, waiter] = [log.open(), log.open()]
  const [writing] = log.hold([holder.acquire('crowded')])
  log.append(times(600, () => waiter.acquire('crowded', {}, { mode: SHARED })))
  const tokens = log.hold(times(1_200, (k) => holder.acquire(`name/${k}`)))
  const owner = '.'.repeat(128)
  log.append(times(1_200, (k) => waiter.acquire(`name/${k}`, { owner }, { waitMs: k % 4 ? 1 : undefined })))
  log.append([writing!, ...tokens].map((token) => holder.release(token)))
  log.finishWork(1)
}

function checkRoles(log: LogWriter): void {
  log.setPolicy({ roles: ROLES.map((role) => roleFor(role, '')) })
  const [holder, waiter] = [log.open(TTL_MS), log.open(DAY_MS, { name: 'worker', roles: ROLES })]
  log.append(times(300, (k) => holder.acquire(`${k}/0`)))
  log.append(times(300, (k) => waiter.acquire(namesOf(`${k}`, 1 + (k % 3)))))
  log.finishWork(TTL_MS)
}

function revoke(log: LogWriter): void {
  log.setPolicy({ roles: [roleFor('all', ''), roleFor('none', 'other/')] })
  const holder = log.open()
  const [first, second] = times(2, () => log.open(DAY_MS, { name: 'worker', roles: ['all'] }))
  log.append(times(20, (k) => holder.acquire(times(30, (n) => longest(`${k}/${n}`)))))
  log.append(times(450, (k) => holder.acquire(`name/${k}`)))
  log.append(times(450, (k) => (k < 150 ? first! : second!).acquire(`name/${k}`)))
  const principal = { name: 'worker', roles: ['none'] }
  log.append([{ op: 'openSession', key: first!.key, ttlMs: DAY_MS, label: '', principal }])
  log.setPolicy({ roles: [roleFor('all', 'other/'), roleFor('none', 'other/')] })
  log.finishWork()
}

function evict(log: LogWriter): void {
  const [reader, operator] = [log.open(), log.open()]
  const names = namesOf('single', 60)
  log.append(times(700, () => reader.acquire('crowded', {}, { mode: SHARED })))
  log.append(names.map((name) => reader.acquire(name)))
  log.append(times(500, () => reader.acquire('stolen', {}, { mode: SHARED })))
  const crowded = { name: 'crowded', note: 'stuck', token: 0 }
  log.append([{ op: 'requestRelease', ...operator.next(), ...crowded }])
  log.append([
    { op: 'forceRelease', ...operator.next(), ...crowded },
    operator.acquire(names, { steal: true }),
    operator.acquire('stolen', { steal: true }),
  ])
  log.finishWork()
}

function overdraw(log: LogWriter): void {
  const [holder, other] = [log.open(TTL_MS), log.open()]
  const wide = (k: number): string[] => [`${k}`, longest(`${k}`), longest(`second/${k}`)]
  log.append(times(150, (k) => holder.acquire(wide(k))))
  log.append(
    times(100, (k) => other.acquire(`${149 - k}`, {}, { waitMs: 0 })),
    TTL_MS,
  )
  log.finishWork()
}

function upgrade(log: LogWriter): void {
  const [reader, upgrader, thief] = [log.open(TTL_MS), log.open(), log.open()]
  const names = times(400, (k) => nearLong(`${k}`, k))
  log.append(names.map((name) => reader.acquire(name, {}, { mode: SHARED })))
  const tokens = log.hold(names.map((name) => upgrader.acquire(name, {}, { mode: SHARED })))
  log.append(names.map((name, k) => upgrader.acquire(name, { upgradeToken: tokens[k]! })))
  log.append(times(4, (k) => thief.acquire(names.slice(50 * k, 50 * k + 50), { steal: true })))
  log.finishWork(TTL_MS)
}

/** The searches of one entry share a budget: when it is spent, a long cycle or an old claim is no longer found. */
function search(log: LogWriter): void {
  const by = log.open()
  log.append(times(61, (k) => by.acquire(`link/${k}`, { owner: `${k}` })))
  const link = (k: number): string[] => [`link/${k + 1}`, ...namesOf(`${k}`, k % 20)]
  log.append(times(60, (k) => by.acquire(link(k), { owner: `${k}` })))
  log.append(times(300, () => by.acquire('link/0', { owner: '60' }, { waitMs: 1 })))
  log.finishWork(1)
  log.append(times(100, (k) => by.acquire('shared', { owner: k < 99 ? 'other' : 'again' }, { mode: SHARED })))
  log.append(times(100, (k) => by.acquire(`own/${k}`, { owner: 'again' })))
  log.append(times(220, () => by.acquire('shared', { owner: 'again', reentrant: true }, { mode: SHARED })))
}

function shrink(log: LogWriter): void {
  const by = log.open()
  const permit = (owner: string) =>
    by.acquire('pool', { owner }, { mode: { kind: 'permits', permits: 1, capacity: 3 } })
  log.append(['ann', 'bob', ...times(600, () => ''), 'ann', 'bob'].map(permit))
  log.append([{ ...resize(0, 'pool', 1), ...by.next() }])
  log.finishWork()
}

function shareResult(log: LogWriter): void {
  const by = log.open()
  const [token] = log.hold(times(600, () => by.acquire('job', { fingerprint: 'work' })))
  log.append([{ ...by.release(token!), result: { result: 'done', resultTtlMs: DAY_MS } }])
  log.finishWork()
}

/** The sweeps of one entry share a budget: when it is spent, leftovers behind many live holders are no longer found. */
function sweep(log: LogWriter): void {
  const [live, ended, other] = [log.open(), log.open(TTL_MS), log.open()]
  const mode = { kind: 'permits', permits: 1, capacity: 201 } as const
  log.append(times(2_000, (k) => ended.acquire(`first/${k}`)))
  for (const name of ['early', 'late'])
    log.append([...times(200, () => live.acquire(name, {}, { mode })), ended.acquire(name, {}, { mode })])
  const tries = times(130, (k) => other.acquire(k < 120 ? 'early' : 'late', {}, { mode, waitMs: 0 }))
  log.append(tries, TTL_MS)
  log.finishWork(5)
}

function expireKeys(log: LogWriter): void {
  const [adapter, waiter] = [log.openAdapter(), log.open()]
  const lifetime = (k: number) => (k % 2 ? { ttlMs: TTL_MS } : { lease: '1' })
  log.append([adapter.grantLease('1', TTL_MS)])
  log.append(times(900, (k) => adapter.swap(put(0, { name: nearLong(`${k}`, k), ...lifetime(k) }))))
  log.append(times(300, (k) => waiter.acquire(nearLong(`${3 * k}`, 3 * k))))
  const again = (k: number) => adapter.swap(put(0, { name: nearLong(`${k}`, k), ttlMs: DAY_MS }))
  log.append(
    times(100, (k) => again(899 - k)),
    TTL_MS,
  )
  log.finishWork()
}

function demoteHolder(log: LogWriter): void {
  const worker = { name: 'worker', roles: ['all'] }
  log.setPolicy({ roles: [roleFor('all', '')] })
  const adapter = log.openAdapter(worker)
  log.append([adapter.swap(put(0, { name: 'held', ttlMs: DAY_MS }))])
  const seen = log.machine.revision
  log.setPolicy({ roles: [roleFor('all', 'other/')] })
  log.append(
    [put(seen, { name: 'held', ttlMs: TTL_MS }), remove(seen, { name: 'held' })].map((step) =>
      adapter.swap(step),
    ),
  )
  log.openAdapter({ ...worker, roles: [] })
}

export const BUDGET_LOGS: Readonly<Record<string, (log: LogWriter) => void>> = {
  'a session with many locks expires': (log) => takeOver(log, 600, (by, k) => by.acquire(`${k}`)),
  'names and owners are long': (log) =>
    takeOver(log, 300, (by, k) => by.acquire(nearLong(`${k}`, k), { owner: nearLong(`${k}`, 2 * k) })),
  'claims leave cooldowns': (log) =>
    takeOver(log, 300, (by, k) => by.acquire(`${k}`, k % 2 ? { lockDelayMs: 9 } : { minHoldMs: 1_500 })),
  'claims have many permits': (log) =>
    takeOver(log, 200, (by, k) =>
      by.acquire(`${k}`, {}, { mode: { kind: 'permits', permits: 40, capacity: 40 } }),
    ),
  'sessions, waits and suspensions end together': endTogether,
  'waiters are examined and still blocked': examineInVain,
  'one entry releases many locks': releaseMany,
  'waiters in the grant queue time out': skipCancelled,
  'many waiters get a stored result': shareResult,
  'waiters have many roles': checkRoles,
  'waiters lose their permission': revoke,
  'many holders are evicted': evict,
  'acquires remove expired holders beyond the budget': overdraw,
  'many upgrades are granted or stolen from': upgrade,
  'searches for deadlocks exhaust their budget': search,
  'a resize causes deadlocks behind a long queue': shrink,
  'searches for leftovers exhaust their budget': sweep,
  'many keys expire together': expireKeys,
  'the holder of a key loses its permission': demoteHolder,
}
