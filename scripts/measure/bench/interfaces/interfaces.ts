import { join } from 'node:path'
import { nodeDriver } from '../peers/server-processes.js'
import type { Deployment } from '../peers/system.js'
import { goDriver, javaDriver, pythonDriver } from '../peers/systems/client-libraries.js'
import { installPinned } from '../peers/systems/pinned.js'
import type { CycleKind, Workload } from '../peers/workloads.js'

export const FEATURES = {
  own: 'lock',
  hot: 'contended',
  semaphore: 'semaphore',
  election: 'election',
  once: '`once`',
  read: 'read',
  list: 'list',
  watch: 'watch',
} as const satisfies Partial<Record<CycleKind, string>>

export type Feature = keyof typeof FEATURES

export interface DrivenInterface {
  readonly features: readonly Feature[]
  /** Builds the driver if need be. */
  readonly driver: () => Deployment['driver']
  /** By default, it uses the port for clients. */
  readonly port?: 'adminAddresses' | 'redisAddresses'
  /** It starts a process for each cycle, so it has only one worker, and longer rounds. */
  readonly startsProcesses?: true
  /** Its driver has the cycle `schedule`. */
  readonly hostsSchedules?: true
}

const ALL = Object.keys(FEATURES) as Feature[]
const allBut = (...missing: Feature[]): Feature[] => ALL.filter((feature) => !missing.includes(feature))
const LIBRARY = { features: ALL, hostsSchedules: true } as const

/** The rates of the others are shares of the first one's. */
export const INTERFACES = {
  TypeScript: { ...LIBRARY, driver: () => nodeDriver('lockkeeper') },
  'Python, threads': { ...LIBRARY, driver: () => pythonDriver('features.py', 'threads') },
  'Python, asyncio': { ...LIBRARY, driver: () => pythonDriver('features.py', 'asyncio') },
  Go: { ...LIBRARY, driver: goDriver },
  Java: { ...LIBRARY, driver: javaDriver },
  'unary gRPC': { features: allBut('watch'), driver: () => nodeDriver('grpc') },
  JSON: { features: allBut('watch'), driver: () => nodeDriver('json'), port: 'adminAddresses' },
  Redis: { features: ['own', 'read', 'list'], driver: () => nodeDriver('redis'), port: 'redisAddresses' },
  etcd: {
    features: ['own', 'hot', 'election', 'read', 'watch'],
    driver: () => [join(installPinned('etcd').directory, 'driver')],
  },
  'command line': {
    features: allBut('hot', 'watch'),
    driver: () => nodeDriver('command-line'),
    startsProcesses: true,
  },
} satisfies Record<string, DrivenInterface>

export type InterfaceName = keyof typeof INTERFACES

export const MANY_WORKERS = 32
export const LARGE_STATE = 100_000

/** The title identifies the workload in the figures. */
export function workloadOf(feature: Feature, workers: number, variant?: string): Workload {
  const title = [FEATURES[feature], workers === 1 ? 'one worker' : `${workers} workers`, variant ?? []]
  return { title: title.flat().join(', '), cycle: feature, workers, clients: 1 }
}

/** One worker cannot contend with itself. */
export function workerCountsOf(feature: Feature): number[] {
  return feature === 'hot' ? [MANY_WORKERS] : [MANY_WORKERS, 1]
}

/** Each variant differs from a plain workload in one dimension. */
export const ON_EMPTY_STATE: readonly Workload[] = [
  ...ALL.flatMap((feature) => workerCountsOf(feature).map((workers) => workloadOf(feature, workers))),
  { ...workloadOf('own', MANY_WORKERS, 'names of 400 bytes'), nameBytes: 400 },
  { ...workloadOf('once', MANY_WORKERS, 'results of 16,000 bytes'), resultBytes: 16_000 },
]

export const ON_LARGE_STATE: readonly Workload[] = (['own', 'list'] as const).map((feature) =>
  workloadOf(feature, MANY_WORKERS, 'large state'),
)

export const SCHEDULED_RUNS: Workload = { title: 'scheduled runs', cycle: 'schedule', workers: 1, clients: 1 }

export const WITH_ETCD = [256, 1].map((workers) => workloadOf('own', workers, "etcd's client"))
export const WITH_ZOOKEEPER: Workload = {
  title: 'one lock, 16 clients',
  cycle: 'hot',
  workers: 16,
  clients: 16,
}
