/**
 * What a worker repeats. Each step is acknowledged before the next one begins.
 *
 * - `own`: acquires and releases a lock of its own.
 * - `hot`: the same with one lock for all workers. The inverse of the rate is the time from a release to the next grant.
 * - `read-write`: one lock, which every eighth worker takes exclusively, and the others shared.
 * - `semaphore`: one of four permits.
 * - `churn`: opens a session, acquires a lock, and closes the session.
 */
export type CycleKind = 'own' | 'hot' | 'read-write' | 'semaphore' | 'churn'

export interface Workload {
  readonly title: string
  readonly cycle: CycleKind
  readonly workers: number
  /** Client objects that the workers share. */
  readonly clients: number
  /** Sessions with a TTL of 10 s and one lock each, which are only renewed. */
  readonly idleSessions?: number
  /** The leader is killed when measuring begins. */
  readonly killsLeader?: boolean
}

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  '1': { title: '1 worker', cycle: 'own', workers: 1, clients: 1 },
  '16': { title: '16 workers', cycle: 'own', workers: 16, clients: 1 },
  '256': { title: '256 workers', cycle: 'own', workers: 256, clients: 1 },
  '256x64': { title: '256 workers, 64 clients', cycle: 'own', workers: 256, clients: 64 },
  '256x256': { title: '256 workers, 256 clients', cycle: 'own', workers: 256, clients: 256 },
  hot: { title: 'one lock, 16 clients', cycle: 'hot', workers: 16, clients: 16 },
  'read-write': { title: '14 readers, 2 writers', cycle: 'read-write', workers: 16, clients: 16 },
  semaphore: { title: '4 permits, 16 clients', cycle: 'semaphore', workers: 16, clients: 16 },
  churn: { title: 'a session per cycle, 64 workers', cycle: 'churn', workers: 64, clients: 1 },
  sessions: {
    title: '16 workers, 2,000 sessions',
    cycle: 'own',
    workers: 16,
    clients: 1,
    idleSessions: 2_000,
  },
  failover: { title: '16 workers, leader killed', cycle: 'own', workers: 16, clients: 1, killsLeader: true },
}
