/**
 * P13 as a table: a row for each way to be stuck, and for healthy states that look like one. The rows follow the code: the grant rule
 * (suspension, cooldown, holders, the queue), and then `once`, `lead`, barriers and schedules. Each observer has a test file that reads its column.
 */
import assert from 'node:assert/strict'
import type { Keeper } from '../../../src/client/index.js'
import type { ClientDriver } from '../driver.js'

interface Scene {
  readonly name: string
  /** A program in TypeScript, with the label `other`. */
  readonly other: Keeper
  /** The affected program. */
  readonly client: ClientDriver
}

export const GAUGES = {
  wait: 'longest_lock_wait_seconds',
  hold: 'longest_blocking_hold_seconds',
  leaderless: 'leaderless_elections',
  unknown: 'unknown_keys',
  suspended: 'suspended_names',
  cooldown: 'cooldown_names',
} as const
export type StuckGauge = keyof typeof GAUGES

export interface StuckRow {
  readonly title: string
  /** Resolves when the situation exists, or will exist without further calls. */
  arrange(scene: Scene): Promise<unknown>
  /** Matches a line that the affected program logs about the name. There is none in a healthy row, or if the call itself fails. */
  readonly report?: RegExp
  /** The program prints that line even if it has no logger. */
  readonly isAlwaysPrinted?: boolean
  /** Matches the output of `lockkeeper why`. */
  readonly why: RegExp
  /** Exactly these are above 0. */
  readonly gauges: readonly StuckGauge[]
  /** Exactly these fire if the state lasts. */
  readonly alerts: readonly string[]
}

/** Only the TypeScript client has these primitives. */
export interface TypeScriptRow
  extends Pick<StuckRow, 'title' | 'report'>,
    Partial<Pick<StuckRow, 'why' | 'gauges' | 'alerts'>> {
  arrange(name: string, keeper: Keeper, other: Keeper): Promise<unknown>
}

const HOUR_MS = 3_600_000
const ignore = (): void => undefined

/** Starts work that hangs, and resolves when it has begun. */
function hung(start: (work: () => Promise<never>) => unknown): Promise<unknown> {
  return new Promise((begun) => void Promise.resolve(start(() => new Promise(begun))).catch(ignore))
}

async function queued(keeper: Keeper, name: string, count = 1): Promise<void> {
  for await (const _ of keeper.watch(name)) if ((await keeper.get(name)).waiterCount >= count) return
}

const HELD = /still waiting for .* after .*: held by other \(session \d+\) for /
const BLOCKED = { gauges: ['wait', 'hold'], alerts: ['LongWait', 'LongHold'] } as const
const QUIET = { gauges: [], alerts: [] } as const

export const ROWS: readonly StuckRow[] = [
  {
    title: 'a holder hangs',
    async arrange({ name, other, client }) {
      await other.lock(name)
      void client.call('lock', { name })
    },
    report: HELD,
    why: /is held by other for /,
    ...BLOCKED,
  },
  {
    title: 'readers keep a writer out',
    async arrange({ name, other, client }) {
      for (const _ of [1, 2, 3]) await other.lock(name, { mode: 'shared' })
      void client.call('lock', { name })
    },
    report: /held by other .* and 2 others/,
    why: /is held by other for /,
    ...BLOCKED,
  },
  {
    title: 'a reader waits behind a writer',
    async arrange({ name, other, client }) {
      await other.lock(name, { mode: 'shared' })
      other.lock(name).catch(ignore)
      await queued(other, name)
      void client.call('lock', { name, shared: true })
    },
    report: /queued behind other \(session \d+\)/,
    why: /2 requests .* is held by other/s,
    ...BLOCKED,
  },
  {
    title: 'all permits are taken',
    async arrange({ name, other, client }) {
      await other.semaphore(name, { capacity: 2 }).acquire({ permits: 2 })
      void client.call('permits', { name, permits: 1, capacity: 2 })
    },
    report: HELD,
    why: /is held by other for /,
    ...BLOCKED,
  },
  ...[1, 2].map(
    (capacity): StuckRow => ({
      title: `the tasks of a program fill its semaphore of ${capacity}`,
      async arrange({ name, client }) {
        for (let task = 0; task < capacity; task++)
          await client.call('permits', { name, permits: 1, capacity })
        void client.call('permits', { name, permits: 1, capacity })
      },
      report: /held by this same program for /,
      why: /is held by /,
      ...BLOCKED,
    }),
  ),
  {
    title: 'one of several names is held',
    async arrange({ name, other, client }) {
      await other.lock(name)
      void client.call('lock', { name: `${name}/free`, also: [name] })
    },
    report: HELD,
    why: /is held by other for /,
    ...BLOCKED,
  },
  {
    title: 'the first waiter waits for another name',
    async arrange({ name, other, client }) {
      await other.lock(`${name}/taken`)
      other.lock([name, `${name}/taken`]).catch(ignore)
      await queued(other, name)
      void client.call('lock', { name })
    },
    report: /queued behind other \(session \d+\)/,
    why: /The first waiter also needs .*taken", which is held by other/,
    ...BLOCKED,
  },
  {
    title: 'the name is in cooldown',
    async arrange({ name, other, client }) {
      await (await other.lock(name)).release({ cooldownMs: HOUR_MS })
      void client.call('lock', { name })
    },
    report: /in cooldown for another /,
    why: /in cooldown for .*lock --steal.*runs its job again/s,
    gauges: ['wait', 'cooldown'],
    alerts: ['LongWait'],
  },
  {
    title: 'the holder after a cooldown hangs',
    async arrange({ name, other, client }) {
      const first = await other.lock(name)
      const next = other.lock(name)
      await queued(other, name)
      void client.call('lock', { name })
      await queued(other, name, 2)
      await first.release({ cooldownMs: 100 })
      await next
    },
    report: HELD,
    why: /is held by other for /,
    ...BLOCKED,
  },
  {
    title: 'the name is suspended',
    async arrange({ name, other, client }) {
      await other.suspend(name, { note: 'migration' })
      void client.call('lock', { name })
    },
    report: /: suspended.*migration/,
    why: /suspended until it is resumed \(migration\)/,
    gauges: ['wait', 'suspended'],
    alerts: ['LongWait', 'LongSuspension'],
  },
  {
    title: 'a program waits for its own lock',
    async arrange({ name, client }) {
      await client.call('lock', { name })
      void client.call('lock', { name })
    },
    report: /held by this same program for /,
    isAlwaysPrinted: true,
    why: /and also waits for it/,
    ...BLOCKED,
  },
  {
    title: 'a nested read waits behind a writer',
    async arrange({ name, other, client }) {
      await client.call('lock', { name, shared: true })
      other.lock(name).catch(ignore)
      await queued(other, name)
      void client.call('lock', { name, shared: true })
    },
    report: /held by this same program for /,
    isAlwaysPrinted: true,
    why: /and also waits for it/,
    ...BLOCKED,
  },
  {
    title: 'the work of once hangs in another program',
    async arrange({ name, other, client }) {
      await hung((work) => other.once(name, work, { ttl: '1h' }))
      void client.call('once', { name })
    },
    report: HELD,
    why: /is held by other for /,
    ...BLOCKED,
  },
  {
    title: 'the work of once outlives its claim',
    async arrange({ name, other, client }) {
      void client.call('once', { name, pauses: true })
      await client.event(/^working$/)
      await other.forceRelease(name)
    },
    report: /the work for .* still runs .* after .*force/,
    isAlwaysPrinted: true,
    why: /an earlier holder may still be at work/,
    gauges: ['cooldown', 'unknown'],
    alerts: ['UnknownOutcome'],
  },
  {
    title: 'a deposed leader works on',
    async arrange({ name, other, client }) {
      void client.call('lead', { name, value: 'a', pauses: true })
      await client.event(/^term begins$/)
      await other.forceRelease(name)
    },
    report: /the work for .* still runs .* after .*force/,
    isAlwaysPrinted: true,
    why: /an earlier holder may still be at work/,
    ...QUIET,
  },
  {
    title: 'nobody leads during a lock delay',
    async arrange({ name, other, client }) {
      await other.election(name).campaign('a', { lockDelayMs: HOUR_MS })
      await other.forceRelease(name)
      void client.call('campaign', { name, value: 'b' })
    },
    report: /in cooldown for another /,
    why: /1 request .* in cooldown for /s,
    gauges: ['leaderless', 'cooldown'],
    alerts: ['LeaderlessElection'],
  },
  {
    title: 'a leader campaigns again without resigning',
    async arrange({ name, client }) {
      await client.call('campaign', { name, value: 'a' })
      void client.call('campaign', { name, value: 'a' })
    },
    report: /held by this same program for /,
    isAlwaysPrinted: true,
    why: /and also waits for it/,
    ...QUIET,
  },
  {
    title: 'a hold reaches its limit',
    arrange: ({ name, client }) => client.call('lock', { name, maxHoldMs: 100 }),
    report: /it was held for longer than its maximum hold of /,
    why: /in cooldown for /,
    gauges: ['cooldown'],
    alerts: [],
  },
  {
    title: 'a hung holder is only tried',
    async arrange({ name, other, client }) {
      await other.lock(name)
      await assert.rejects(client.call('lock', { name, try: true }), { kind: 'timeout' })
    },
    why: /is held by other for /,
    gauges: ['hold'],
    alerts: ['LongHold'],
  },
  {
    title: 'the outcome of once is unknown',
    async arrange({ name, other, client }) {
      await assert.rejects(other.once(name, () => assert.fail(), { ttl: '1h' }))
      await assert.rejects(client.call('once', { name }), {
        outcome: 'unknown',
        message: /settle/,
      })
    },
    why: /The outcome of .* is unknown/,
    gauges: ['unknown'],
    alerts: ['UnknownOutcome'],
  },
  {
    title: 'healthy: a standby',
    async arrange({ name, other, client }) {
      await other.election(name).campaign('a')
      void client.call('campaign', { name, value: 'b' })
    },
    why: /whose candidates stand by/,
    ...QUIET,
  },
  {
    title: 'healthy: a member of a group',
    arrange: ({ name, client }) => client.call('join', { name, value: 'a' }),
    why: /It has 1 member/,
    ...QUIET,
  },
  {
    title: 'healthy: a long leadership',
    arrange: ({ name, client }) => client.call('campaign', { name, value: 'a' }),
    why: /^Nobody waits/,
    ...QUIET,
  },
  {
    title: 'healthy: short contention',
    async arrange({ name, other, client }) {
      const first = await other.lock(name)
      const waiting = client.call('lock', { name })
      await queued(other, name)
      await first.release()
      await client.call('release', { token: await waiting })
    },
    why: /is not in use/,
    ...QUIET,
  },
]

export const TYPESCRIPT_ROWS: readonly TypeScriptRow[] = [
  {
    title: 'a barrier lacks members',
    arrange: async (name, keeper) => void keeper.barrier(name, 3).enter().catch(ignore),
    report: /still waiting for .*: 1 of 3 members have arrived/,
    why: /It has 1 member/,
    ...QUIET,
  },
  {
    title: 'a count-down lacks arrivals',
    arrange: async (name, keeper) => void keeper.countDown(name, 2).wait().catch(ignore),
    report: /0 of 2 members have arrived/,
  },
  {
    title: 'an upgrade waits for another reader',
    async arrange(name, keeper, other) {
      const own = await keeper.lock(name, { mode: 'shared' })
      await other.lock(name, { mode: 'shared' })
      own.upgrade().catch(ignore)
    },
    report: HELD,
    why: /is held by other for /,
    ...BLOCKED,
  },
  {
    title: 'a scheduled run hangs beyond atMost',
    arrange: (name, keeper) =>
      hung((work) => keeper.schedule(name, { every: '1s', atMost: '1s', onError: ignore }, work)),
    report: /the run before it still runs here .* stop the work at its signal/,
  },
  {
    title: 'a scheduled run hangs without atMost',
    arrange: (name, keeper) => hung((work) => keeper.schedule(name, { every: '1s', onError: ignore }, work)),
    report: /the run before it still runs here .* give atMost/,
    why: /is held by /,
    ...QUIET,
  },
  ...[{ every: '1s' } as const, { cron: '* * * * * *' }].map((times) => ({
    title: `a run with ${Object.keys(times)} hangs on another host`,
    async arrange(name: string, keeper: Keeper, other: Keeper) {
      await hung((work) => other.schedule(name, { ...times, onError: ignore }, work))
      keeper.schedule(name, { ...times, whenLate: 'queue', onError: ignore }, ignore)
    },
    // The host of the run reports that. An offer blocks nobody, and what the cluster reports goes to its `onError`.
    why: /is held by other for /,
    ...QUIET,
  })),
  {
    title: 'a leader does not stop when its campaign is stopped',
    async arrange(name, keeper) {
      const stopping = new AbortController()
      await hung((work) => keeper.election(name).lead(work, { signal: stopping.signal }))
      stopping.abort()
    },
    report: /still runs .* after its campaign was stopped/,
  },
  ...[{ every: '1m' } as const, { cron: '*/10 * * * * *' }].map((times) => ({
    title: `healthy: a job with ${Object.keys(times)} that another host has run`,
    async arrange(name: string, keeper: Keeper, other: Keeper) {
      for (const host of [other, keeper]) host.schedule(name, { ...times, onError: ignore }, ignore)
    },
    ...('cron' in times && { why: /is not in use/, ...QUIET }),
  })),
]
