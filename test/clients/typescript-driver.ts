/** The TypeScript driver of the conformance suite. `driver.ts` describes the commands. */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import {
  connect,
  type Held,
  type Keeper,
  KeeperClosedError,
  LockTimeoutError,
  type Membership,
  NoResultError,
  NotDoneError,
  outcomeOf,
  type Permits,
  reportProgress,
  type ScheduledRun,
} from 'lockkeeper'
import { postgresGuard } from 'lockkeeper/guards'
import type { Pool } from 'pg'
import type { DriverCommands, DriverOnce, DriverSchedule, DriverWork } from './driver.js'
import { claimText, stateText } from './state-text.js'

const KINDS: Record<string, string> = {
  AbortError: 'cancelled',
  ScheduleMissedError: 'missed',
  ScheduleOverrunError: 'lost',
  LOCK_LOST: 'lost',
  NOT_CONNECTED: 'unavailable',
  NO_LEADER: 'unavailable',
  SESSION_LOST: 'unavailable',
  TIMEOUT: 'timeout',
  CLOSED: 'closed',
  NO_RESULT: 'no result',
}

let keeper: Keeper
let pool: Pool | undefined
const locks = new Map<number, Held>()
/** The outer handles of reentrant locks, by token. */
const outer = new Map<number, Held[]>()
const calls = new Map<number, AbortController>()
const proceed = new AbortController()
const closing = new AbortController()

const send = (message: object): void => console.log(JSON.stringify(message))

function keep(held: Held | null): number {
  if (held === null) throw new LockTimeoutError([], 0)
  const known = locks.get(held.token)
  if (known !== undefined) outer.set(held.token, [...(outer.get(held.token) ?? []), known])
  locks.set(held.token, held)
  held.signal.onabort = () => held.state === 'lost' && send({ event: `lost ${held.signal.reason}` })
  return held.token
}

async function work({ pauses, fails }: DriverWork): Promise<void> {
  send({ event: 'working' })
  if (pauses) await once(proceed.signal, 'abort')
  if (fails) throw new Error('the work has failed')
}

async function fail({ name, ends }: DriverOnce, stopped: AbortSignal): Promise<void> {
  if (ends === 'not done') throw new NotDoneError('declined')
  if (ends === 'timed out') throw new Error('no reply', { cause: new DOMException('', 'TimeoutError') })
  if (ends === 'nested not done')
    await keeper.once(`${name}/inner`, () => fail({ name, ends: 'not done' }, stopped), { ttl: '1h' })
  if (ends !== 'when stopped') return
  await once(stopped, 'abort')
  throw new Error('stopped')
}

async function increment(c: DriverWork, held: Held): Promise<void> {
  pool ??= new (await import('pg')).Pool({ connectionString: c.url }).on('error', () => undefined)
  const guard = postgresGuard(pool, { idleMsMax: 60_000 })
  await guard.install()
  await guard.transaction(held, async (tx) => {
    const { rows } = await tx.query('select n from counters where name = $1', [c.name])
    await work(c)
    await tx.query('update counters set n = $1 where name = $2', [rows[0].n + 1, c.name])
    if (c.sql !== undefined) await tx.query(c.sql)
  })
}

async function serve({ signal }: Held, pauses: boolean): Promise<void> {
  send({ event: 'term begins' })
  await once(pauses && !proceed.signal.aborted ? proceed.signal : signal, 'abort')
  send({ event: 'term ends' })
}

async function schedule(c: DriverSchedule, signal: AbortSignal): Promise<void> {
  const { name, everyMs, atMostMs, atLeastMs, queues, cron, timeZone, label, strict = true } = c
  const onError = (error: unknown): void => {
    const { kind, outcome, message } = describe(error)
    send({ event: `${name}: error ${kind}, ${outcome}: ${message}` })
  }
  const [every, atMost, atLeast] = [everyMs, atMostMs, atLeastMs].map((ms) => ms && `${ms}ms`)
  const times = { cron, timeZone, every, atMost, atLeast }
  const options = { ...times, whenLate: queues ? 'queue' : 'skip', label, strict, onError } as const
  await using _ = keeper.schedule(name, options, async (run: ScheduledRun) => {
    send({ event: `${name}: run ${run.token} for ${run.due?.getTime() ?? 0}` })
    await work(c)
    // In TypeScript, work gives up by throwing the reason of its signal.
    await fail(c, run.signal).catch((error) => Promise.reject(run.signal.reason ?? error))
  })
  const ended = AbortSignal.any([signal, closing.signal])
  await once(ended, 'abort')
  throw ended.reason
}

function describe(error: unknown) {
  const { name, code = 'other', message } = error as NodeJS.ErrnoException
  const outcome = outcomeOf(error).replace('notDone', 'not done')
  return { kind: KINDS[name] ?? KINDS[code] ?? code, outcome, message }
}

const commands: {
  [Op in keyof DriverCommands]: (c: Parameters<DriverCommands[Op]>[0], signal: AbortSignal) => unknown
} = {
  async connect({ addresses, reports, ...options }) {
    const log = (line: string): void => send({ event: `report ${line}` })
    keeper = await connect(addresses, { ...options, ...(reports && { logger: { info: log, warn: log } }) })
  },
  close() {
    closing.abort(new KeeperClosedError())
    return keeper.close()
  },
  cancel: ({ call, afterDone }) => calls.get(call)!.abort(afterDone && new NoResultError('other', 'done')),
  listen({ token }) {
    const lock = locks.get(token)!
    lock.onExpiring(() => send({ event: 'unsure' }))
    lock.onReleaseRequested((note) => send({ event: `requested ${note}` }))
  },
  async observeGroup({ name }) {
    const group = keeper.group(name)
    for await (const _ of group.watch())
      send({ event: `members ${(await group.members()).map(({ data }) => data)}` })
  },
  proceed: () => proceed.abort(),
  lock: ({ name, also = [], shared, try: ifAvailable = false, ...wait }, signal) =>
    keeper
      .lock([name, ...also], { mode: shared ? 'shared' : 'exclusive', ifAvailable, signal, ...wait })
      .then(keep),
  async cycle({ count, capacity, lockDelayMs = 0, ...c }) {
    const options = { waitForRelease: false, ...(c.try && { waitMs: 0 }) }
    const tokens: number[] = []
    const run = (held: Held) => {
      tokens.push(keep(held))
      return work(c)
    }
    while (tokens.length < count) {
      if (capacity === undefined) await keeper.withLock(c.name, { ...options, lockDelayMs }, run)
      else {
        await using permit = await keeper.semaphore(c.name, { capacity }).acquire(options)
        await run(permit)
      }
    }
    return tokens
  },
  lockAny: async ({ names, count }, signal) =>
    (await keeper.tryLockAny(names, { count, signal })).map((lock) => [lock.name, keep(lock)]),
  resize: ({ name, capacity }) => keeper.resize(name, capacity),
  unsetCapacity: ({ name }) => keeper.unsetCapacity(name),
  permits: ({ name, capacity, ...options }) =>
    keeper.semaphore(name, { capacity }).acquire(options).then(keep),
  campaign: ({ name, value, ...options }) => keeper.election(name).campaign(value, options).then(keep),
  join: ({ name, value }) => keeper.group(name).join(value).then(keep),
  progress: ({ token }) => reportProgress(locks.get(token)!),
  release({ token }) {
    const held = locks.get(token)!
    locks.set(token, outer.get(token)?.pop() ?? held)
    return held.release()
  },
  state: ({ token }) => locks.get(token)!.state,
  permitNumbers: ({ token }) => (locks.get(token) as Permits).permitNumbers,
  members: async ({ name }) => (await keeper.group(name).members()).map(({ data }) => data),
  leader: async ({ name }) => (await keeper.election(name).leader())?.value ?? 'none',
  async observe({ name }) {
    for await (const { leader } of keeper.election(name).observe())
      send({ event: `leader ${leader?.value ?? 'none'}` })
  },
  lead: ({ name, pauses = false, ...options }, signal) =>
    keeper.election(name).lead((term) => serve(term, pauses), { ...options, signal }),
  async stay({ name, value }, signal) {
    await keeper.group(name).stay(value, { signal })
    AbortSignal.any([signal, closing.signal]).throwIfAborted()
  },
  update: ({ token, value }) => (locks.get(token) as Membership).update(value),
  get: async ({ name }) => stateText(await keeper.get(name)),
  list: ({ name }) => Array.fromAsync(keeper.list(name), stateText),
  async watch({ name }, signal) {
    for await (const each of keeper.watch(name, { signal }))
      send({ event: `${each.kind} ${each.kind === 'state' ? stateText(each.state) : claimText(each.claim)}` })
  },
  once({ result, fingerprint = '', strict, lockDelayMs, maxHoldMs, ...c }, signal) {
    const run = async (held: Held) => {
      keep(held)
      await (c.url === undefined ? work(c) : increment(c, held))
      await fail(c, AbortSignal.any([signal, held.signal]))
      return result
    }
    return keeper.once(c.name, run, {
      ttl: '1h',
      fingerprint,
      ...(strict !== undefined && { strict }),
      signal,
      ...(lockDelayMs && { lockDelayMs }),
      ...(maxHoldMs && { maxHoldMs }),
    })
  },
  schedule,
  increment: (c) => increment(c, locks.get(c.token)!),
}

async function reply(line: string): Promise<void> {
  const { id, op, ...command } = JSON.parse(line)
  calls.set(id, new AbortController())
  try {
    send({ id, value: (await commands[op as keyof DriverCommands](command, calls.get(id)!.signal)) ?? null })
  } catch (error) {
    send({ id, error: describe(error) })
  }
}

for await (const line of createInterface(process.stdin)) void reply(line)
