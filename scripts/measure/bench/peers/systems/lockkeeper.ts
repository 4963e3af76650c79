import { join } from 'node:path'
import { LocalCluster } from '../../../../../src/cli/local-cluster/local-cluster.js'
import { version } from '../../../../../src/platform/version.js'
import { localClusterOf } from '../../other-build.js'
import { nodeDriver } from '../server-processes.js'
import type { Deployment, LockService, PeerRoute } from '../system.js'

/** The workload "sessions" looks for the limit of the machine, as it does for the other services. */
const renewalsPerSecondMax = 3_000_000

export const lockkeeper: LockService = {
  packages: [],
  cycles: ['own', 'hot', 'read-write', 'semaphore', 'churn'],
  isReplicated: true,
  start: async (route) => ({
    ...(await startNodes(LocalCluster, route)),
    release: `Lockkeeper ${version} on Node.js ${process.versions.node}`,
  }),
}

/** The nodes of another checkout, with the client of this one. */
export function lockkeeperOf(checkout: string): LockService {
  return { ...lockkeeper, start: async (route) => startNodes(await localClusterOf(checkout), route) }
}

/** A cycle ends when its release is queued, which is less work than the other services do. */
export const lockkeeperQueued: LockService = {
  ...lockkeeper,
  cycles: ['own'],
  idleSessionsMax: 0,
  start: async (route) => ({
    ...(await startNodes(LocalCluster, route)),
    driver: nodeDriver('queued-release'),
  }),
}

/** With TLS and certificates of clients, also between the nodes. The other services run without. */
export const lockkeeperTls: LockService = {
  ...lockkeeper,
  async start(route) {
    const cluster = await LocalCluster.start({
      isSecure: true,
      renewalsPerSecondMax,
      peerAddressSeenBy: (_, __, address) => route(address),
    })
    return deploymentOf(cluster, ['env', `LOCKKEEPER_TLS=${cluster.tls}`, ...nodeDriver('lockkeeper')])
  },
}

/** The same three nodes, with the driver for Redis. That one has no sessions, and knows one address. */
export const lockkeeperRedis: LockService = {
  ...lockkeeper,
  cycles: ['own'],
  isReplicated: false,
  async start() {
    const cluster = await LocalCluster.start({ hasRedis: true })
    return deploymentOf(cluster, nodeDriver('redis'), cluster.redisAddresses)
  },
}

async function startNodes(
  clusters: typeof LocalCluster,
  route: PeerRoute,
  options: Parameters<typeof LocalCluster.start>[0] = {},
): Promise<Deployment> {
  const cluster = await clusters.start({
    ...options,
    renewalsPerSecondMax,
    peerAddressSeenBy: (_, __, address) => route(address),
  })
  return deploymentOf(cluster, nodeDriver('lockkeeper'))
}

export function deploymentOf(
  cluster: LocalCluster,
  driver: Deployment['driver'],
  addresses = cluster.clientAddresses,
): Deployment {
  return {
    driver,
    async servers() {
      const leader = await cluster.settled()
      return [leader, ...cluster.others(leader.id)].map(({ id, pid }) => ({
        address: addresses[id - 1]!,
        pid: pid!,
        logDirectory: join(cluster.dataDirectory(id), 'db'),
      }))
    },
    [Symbol.asyncDispose]: () => cluster.stop(),
  }
}
