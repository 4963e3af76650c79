/**
 * What a worker repeats. Each step is acknowledged before the next one begins.
 *
 * - `own`: acquires and releases a lock of its own.
 * - `hot`: the same with one lock for all workers.
 * - `handover`: one client releases a lock for which another waits. The cycle lasts from that call until the grant.
 * - `read-write`: one lock, which every eighth worker takes exclusively, and the others shared.
 * - `semaphore`: one of four permits.
 * - `churn`: opens a session, acquires a lock, and closes the session.
 * - `election`: campaigns in an election of its own, and resigns.
 * - `watch`: the same, but it resigns only when its observer has shown it as the leader.
 * - `once`: runs strict work with a new key, whose result is kept for `RESULT_TTL_MS`.
 * - `read`: reads the holder of `FIXTURE.name`.
 * - `list`: lists the names of `FIXTURE`.
 * - `schedule`: hosts `SCHEDULE`. A cycle lasts from the time of a run until its work is called.
 */
export type CycleKind =
  | 'own'
  | 'hot'
  | 'handover'
  | 'read-write'
  | 'semaphore'
  | 'churn'
  | 'election'
  | 'watch'
  | 'once'
  | 'read'
  | 'list'
  | 'schedule'

/** These names are held during the cycles `read` and `list`. The drivers in other languages repeat these values. */
export const FIXTURE = { prefix: 'fixture/name-', name: 'fixture/name-0', count: 100 } as const
/** It is due in each second. The drivers in other languages repeat these values. */
export const SCHEDULE = { name: 'each-second', cron: '* * * * * *' } as const
/** Results expire as fast as they are stored, so the rate includes their removal. */
export const RESULT_TTL_MS = 100

export interface Workload {
  readonly title: string
  readonly cycle: CycleKind
  readonly workers: number
  /** Clients that the workers share, each with its own TCP connection. */
  readonly clients: number
  /** Names are padded to this length. */
  readonly nameBytes?: number
  /** The length of a result of `once`. */
  readonly resultBytes?: number
  /** Cycles per second of all workers together. Without it, they run as fast as they can. */
  readonly rate?: number
  /** It runs once for each of these that the comparison has. A service stops at the first step that it does not sustain. */
  readonly steps?: keyof WorkloadSteps
  /** Each round has new servers and a new client, which get no warm-up but `agedBy` and this many cycles of the workload. */
  readonly newNodesAfter?: number
  /** Before it, one worker runs this many cycles on the servers, once. That fills their logs with small entries, as a day of real traffic does. */
  readonly agedBy?: number
  /** A round lasts at least this long. */
  readonly measuredMsMin?: number
  /** Sessions with a TTL of 10 s and one lock each, which are only renewed. */
  readonly idleSessions?: number
  /** The idle sessions renew independently: each has its own connection, and their starts are spread over this time. */
  readonly spreadMs?: number
  /** Added to each round trip between two nodes. Clients stay next to the leader. */
  readonly roundTripMs?: number
  /** While it is measured, each sync of each server takes this much longer. That needs strace. */
  readonly syncMs?: number
  /** The leader is killed when measuring begins. */
  readonly killsLeader?: boolean
}

export interface WorkloadSteps {
  /** Numbers of idle sessions. */
  readonly sessions: readonly number[]
  /** Cycles per second. */
  readonly rates: readonly number[]
}

/** With fewer, a round has no 99th percentile. */
const CYCLES_PER_ROUND_MIN = 100
/** The clients of all services renew a session after about a third of its TTL. */
export const RENEWAL_MS = 3_333
const ONE_WORKER = { cycle: 'own', workers: 1, clients: 1 } as const
/** Linux counts CPU time in steps of 10 ms, and an idle node needs about one of them in a second. */
const NO_WORKERS = { cycle: 'own', workers: 0, clients: 0, rate: 0, measuredMsMin: 15_000 } as const
/**
 * The writes are those of the device, so only one service may run at a time. These cycles bring the segments of Lockkeeper's
 * log to their full size, which they keep from then on.
 */
const IDLE = { ...NO_WORKERS, newNodesAfter: 0, agedBy: 2_500 } as const
/** These are 100,000 entries, which is twice what Lockkeeper keeps behind a checkpoint, and twenty times what etcd does. */
const AGED = { agedBy: 50_000 } as const
/** A round has 3,000 cycles, so that no single pause decides its p99. */
const LIGHT_LOAD = { cycle: 'own', workers: 1_024, clients: 64, rate: 100, measuredMsMin: 30_000 } as const
/** All services reach this rate. It has enough workers that a slow cycle does not delay the next. */
const FIXED_RATE = { cycle: 'own', workers: 256, clients: 1, rate: 500 } as const
const FAILOVER = { ...FIXED_RATE, clients: 64, killsLeader: true, measuredMsMin: 10_000 } as const
/**
 * All services keep their default timing: etcd's manual asks for an election timeout of ten round trips, and so does ours. A warm-up
 * would take many minutes at this distance, and gain little.
 */
const DATA_CENTRES = { roundTripMs: 50, newNodesAfter: 0 } as const
const SLOW_DISKS = {
  ...ONE_WORKER,
  newNodesAfter: 0,
  idleSessions: 10,
  spreadMs: RENEWAL_MS,
  measuredMsMin: 30_000,
} as const

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  '1': { title: '1 worker', ...ONE_WORKER },
  '1-new': { title: '1 worker, new nodes', ...ONE_WORKER, newNodesAfter: 0 },
  '1-after-5000': { title: '1 worker, after 5,000 cycles', ...ONE_WORKER, newNodesAfter: 5_000 },
  '16': { title: '16 workers', cycle: 'own', workers: 16, clients: 1 },
  '256': { title: '256 workers', cycle: 'own', workers: 256, clients: 1 },
  '1024': { title: '1,024 workers', cycle: 'own', workers: 1_024, clients: 1 },
  '256x64': { title: '256 workers, 64 clients', cycle: 'own', workers: 256, clients: 64 },
  '256x256': { title: '256 workers, 256 clients', cycle: 'own', workers: 256, clients: 256 },
  hot: { title: 'one lock, 16 clients', cycle: 'hot', workers: 16, clients: 16 },
  '1-distant': { title: '1 worker, 1 ms between nodes', ...ONE_WORKER, roundTripMs: 1 },
  '1-data-centres': {
    title: '1 worker, 50 ms between nodes',
    ...ONE_WORKER,
    ...DATA_CENTRES,
    newNodesAfter: 5,
  },
  handover: { title: 'handover to one waiter', cycle: 'handover', workers: 2, clients: 2 },
  'read-write': { title: '14 readers, 2 writers', cycle: 'read-write', workers: 16, clients: 16 },
  semaphore: { title: '4 permits, 16 clients', cycle: 'semaphore', workers: 16, clients: 16 },
  churn: { title: 'a session per cycle, 64 workers', cycle: 'churn', workers: 64, clients: 1 },
  sweep: { title: 'cycles/s', cycle: 'own', workers: 1_024, clients: 64, steps: 'rates' },
  'idle-1': { title: 'idle, 1 session', ...IDLE, idleSessions: 1 },
  idle: { title: 'idle, 50 sessions', ...IDLE, idleSessions: 50 },
  'idle-independent': {
    title: 'idle, 50 independent sessions',
    ...IDLE,
    idleSessions: 50,
    spreadMs: RENEWAL_MS,
  },
  'idle-independent-1000': {
    title: 'idle, 1,000 independent sessions',
    ...IDLE,
    idleSessions: 1_000,
    spreadMs: RENEWAL_MS,
  },
  sessions: { title: 'sessions', ...FIXED_RATE, steps: 'sessions' },
  'slow-disks': { title: 'syncs of 0.8 s, 10 holders', ...SLOW_DISKS, syncMs: 800 },
  'slower-disks': { title: 'syncs of 2 s, 10 holders', ...SLOW_DISKS, syncMs: 2_000 },
  'slowest-disks': { title: 'syncs of 6 s, 10 holders', ...SLOW_DISKS, syncMs: 6_000 },
  failover: { title: 'leader killed', ...FAILOVER },
  'failover-data-centres': {
    title: 'leader killed, 50 ms between nodes',
    ...FAILOVER,
    ...DATA_CENTRES,
    rate: 100,
  },
  aged: { title: 'aged, 100 cycles/s', ...LIGHT_LOAD, ...AGED },
  'aged-idle-1000': {
    title: 'aged, idle, 1,000 independent sessions',
    ...NO_WORKERS,
    ...AGED,
    idleSessions: 1_000,
    spreadMs: RENEWAL_MS,
  },
  'aged-256x256': {
    title: 'aged, 256 workers, 256 clients',
    cycle: 'own',
    workers: 256,
    clients: 256,
    ...AGED,
  },
}

export function stepsOf(workload: Workload, steps: WorkloadSteps): Workload[] {
  if (workload.steps === undefined) return [workload]
  return [...steps[workload.steps]]
    .sort((a, b) => a - b)
    .map((step) => ({
      ...workload,
      title: `${step.toLocaleString('en-US')} ${workload.title}`,
      ...(workload.steps === 'sessions'
        ? { idleSessions: step }
        : { rate: step, measuredMsMin: 1_000 * Math.ceil(CYCLES_PER_ROUND_MIN / step) }),
    }))
}
