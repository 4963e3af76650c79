import { LocalCluster } from '../../../../src/cli/local-cluster/local-cluster.js'
import { nodeDriver } from '../server-processes.js'
import type { Deployment, LockService } from '../system.js'

export const lockkeeper: LockService = {
  packages: [],
  cycles: ['own', 'hot', 'read-write', 'semaphore', 'churn', 'bare-churn', 'unary'],
  isReplicated: true,
  // On two cores, V8 takes some 15 s to optimize three nodes, which are a third slower until then.
  warmUps: 10,
  start: async () => deploymentOf(await LocalCluster.start(), nodeDriver('lockkeeper')),
}

/** With TLS and certificates of clients, also between the nodes. The other services run without. */
export const lockkeeperTls: LockService = {
  ...lockkeeper,
  cycles: ['own', 'hot', 'read-write', 'semaphore', 'churn'],
  async start() {
    const cluster = await LocalCluster.start({ isSecure: true })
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
      }))
    },
    [Symbol.asyncDispose]: () => cluster.stop(),
  }
}
