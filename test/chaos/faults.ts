import assert from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TcpProxy } from '../../scripts/cluster/tcp-proxy.js'
import { Disk } from '../../scripts/cluster/traced-disk.js'
import { flipByteOfLog, zeroTailOfLog } from '../support/harness/damage.js'
import type { ChaosCluster, ChaosHost } from './chaos-cluster.js'
import { TTL_MS } from './libraries.js'
import { withChildren } from './processes.js'

/** Causes a fault, and ends it again. `share` is random, from 0 to 1. */
export type ChaosFault = (cluster: ChaosCluster, victim: ChaosHost, share: number) => Promise<void>

const SYNC_MS_MAX = 1_500

/** Half of the faults last longer than a session. */
export const faultLasts = (share: number): Promise<void> => sleep(2 * TTL_MS * share)

/** These come once, at the start. */
export const FAULTS_OF_ALL: Readonly<Record<string, ChaosFault>> = {
  'rolling upgrade': async (cluster) => {
    for (const host of cluster.hosts) {
      assert.equal((await host.node.stop())?.code, 0)
      await cluster.start(host)
      await cluster.whole()
    }
  },
  'kill of all nodes': async (cluster) => {
    await Promise.all(cluster.hosts.map(({ node }) => node.kill()))
    await Promise.all(cluster.hosts.map((host) => cluster.start(host)))
  },
}

/** The victim's processes survive these. */
export const INTERRUPTIONS: Readonly<Record<string, ChaosFault>> = {
  pause: async (_, { node }, share) => {
    const pids = withChildren(node.pid!)
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    await faultLasts(share)
    for (const pid of pids.reverse()) process.kill(pid, 'SIGCONT')
  },
  partition: cutting(peerLinksOf),
  'partition from peers and clients': cutting((victim, hosts) => [
    ...peerLinksOf(victim, hosts),
    ...clientLinksOf(victim),
  ]),
  'one-way partition': cutting(({ links }) => [...links.values()]),
  'partition of all nodes': cutting((_, hosts) => hosts.flatMap(({ links }) => [...links.values()])),
  'partition from clients': cutting(clientLinksOf),
  'partition of all clients': cutting((_, hosts) => hosts.flatMap(clientLinksOf)),
}

/** A process can be traced only once, so these never overlap with each other. */
export const SLOWDOWNS: Readonly<Record<string, ChaosFault>> = {
  'slow disks': async ({ hosts }, victim, share) => {
    const slowDown = ({ node }: ChaosHost) => Disk.slow(node.pid!, SYNC_MS_MAX * share)
    await using _own = await slowDown(victim)
    // Another fault may have killed one of the others.
    const others = await Promise.allSettled(hosts.filter((host) => host !== victim).map(slowDown))
    await faultLasts(1)
    for (const other of others) if (other.status === 'fulfilled') await other.value.recover()
  },
}

export const CRASHES: Readonly<Record<string, ChaosFault>> = {
  kill: whileKilled((_, share) => faultLasts(share / 2)),
  'flipped bit': whileKilled(flipByteOfLog),
  'zeroed log': whileKilled((data) => zeroTailOfLog(data)),
  'emptied disk': whileKilled((data) => rm(data, { recursive: true })),
  'replaced member': async (cluster, victim) => {
    await cluster.removeNode(victim)
    await victim.node.kill()
    await rm(victim.data, { recursive: true })
    await cluster.addNode(victim)
  },
}

function cutting(linksOf: (victim: ChaosHost, hosts: readonly ChaosHost[]) => TcpProxy[]): ChaosFault {
  return async ({ hosts }, victim, share) => {
    const links = linksOf(victim, hosts)
    for (const link of links) link.cut()
    await faultLasts(share)
    for (const link of links) link.heal()
  }
}

function peerLinksOf(victim: ChaosHost, hosts: readonly ChaosHost[]): TcpProxy[] {
  return [...victim.links.values(), ...hosts.map(({ links }) => links.get(victim)!)]
}

function clientLinksOf({ client, redis }: ChaosHost): TcpProxy[] {
  return [client, redis]
}

function whileKilled(meanwhile: (data: string, share: number) => Promise<void>): ChaosFault {
  return async (cluster, victim, share) => {
    await victim.node.kill()
    await meanwhile(victim.data, share)
    await cluster.start(victim)
  }
}
