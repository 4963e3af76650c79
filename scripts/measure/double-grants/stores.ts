import { setTimeout as sleep } from 'node:timers/promises'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { BreakableCluster } from '../../cluster/breakable-cluster.js'
import { TcpProxy } from '../../cluster/tcp-proxy.js'
import { nodeDriver, portOf, ServerProcesses } from '../bench/peers/server-processes.js'
import type { BenchServer } from '../bench/peers/system.js'
import { redisArguments } from '../bench/peers/systems/redis.js'
import { connectOnce, type ReplicatedStore } from './story.js'

/** Before the promotion: what the primary has sent still arrives, as it would while Sentinel notices the failure. */
const SETTLE_MS = 500

export async function redisPair(): Promise<ReplicatedStore> {
  const [primary, replica] = (await freeAddresses(2)) as [string, string]
  const link = await TcpProxy.listen(primary)
  const servers = new ServerProcesses()
  const deployment = servers.deployment(nodeDriver('redis'), async (address) => {
    const info = await call(address, 'INFO', 'replication')
    return /^slave0:.*state=online/m.test(info)
  })
  const start = (address: string, ...more: string[]): Promise<void> => {
    const ownFiles = ['--appenddirname', portOf(address), '--dbfilename', `${portOf(address)}.rdb`]
    return servers.start(address, 'redis-server', [...redisArguments(address), ...ownFiles, ...more])
  }
  await start(primary, '--repl-diskless-sync', 'no')
  await start(replica, '--replicaof', '127.0.0.1', portOf(link.address))
  const [{ pid }] = (await deployment.servers()) as [BenchServer]
  // The load begins only when the replica follows the primary.
  await call(primary, 'SET', 'ready', 'yes')
  while ((await call(replica, 'GET', 'ready').catch(() => '')) !== 'yes') await sleep(20)
  return {
    primary,
    cutOff: () => link.cut(),
    async failOver() {
      process.kill(pid, 'SIGKILL')
      await sleep(SETTLE_MS)
      await call(replica, 'REPLICAOF', 'NO', 'ONE')
      return replica
    },
    async [Symbol.asyncDispose]() {
      await deployment[Symbol.asyncDispose]()
      await link[Symbol.asyncDispose]()
    },
  }
}

export async function lockkeeperNodes(): Promise<ReplicatedStore> {
  const network = await BreakableCluster.start({ hasRedis: true })
  const { cluster } = network
  const leader = await cluster.settled()
  return {
    primary: cluster.redisAddresses[leader.id - 1]!,
    cutOff: () => network.isolate(leader.id),
    async failOver() {
      await leader.kill()
      return cluster.redisAddresses[(await cluster.leader()).id - 1]!
    },
    [Symbol.asyncDispose]: () => network[Symbol.asyncDispose](),
  }
}

async function call(address: string, command: string, ...args: string[]): Promise<string> {
  const redis = await connectOnce(address)
  return String(await redis.call(command, ...args).finally(() => redis.disconnect()))
}
