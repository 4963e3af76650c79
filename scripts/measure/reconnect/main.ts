import { writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { Command } from 'commander'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { RemoteProcess } from '../../../src/cli/local-cluster/remote-process.js'
import { DEFAULT_CLIENTS } from '../../../src/platform/config/config-schema.js'
import { countOption } from '../bench/count-option.js'
import type { ClientsMethods } from './clients.js'

interface ReconnectOptions {
  readonly clients: number
  readonly processes: number
  readonly ttl: number
  readonly budget: number
  readonly secure?: boolean
  readonly json?: string
}

await new Command('npm run reconnect --')
  .description(
    'Connects clients to a cluster of three real processes on this machine, each with a session of its own that holds a ' +
      'lock, kills the node that has the most of them, and measures how long it takes until all are connected again.',
  )
  .addOption(countOption('--clients <n>', 'clients, which share some connections', 10_000))
  .addOption(countOption('--processes <n>', 'processes that share the clients', 4))
  .addOption(countOption('--ttl <seconds>', 'the TTL of the sessions', 30))
  .addOption(
    countOption('--budget <n>', 'clients.renewalsPerSecondMax', DEFAULT_CLIENTS.renewalsPerSecondMax),
  )
  .option('--secure', 'with TLS')
  .option('--json <file>', 'also write the figures to this file, as JSON')
  .action(measure)
  .parseAsync()

async function measure({
  clients,
  processes,
  ttl,
  budget,
  json,
  secure: isSecure = false,
}: ReconnectOptions): Promise<void> {
  await using cluster = await LocalCluster.start({ isSecure, renewalsPerSecondMax: budget })
  const parts = Array.from({ length: processes }, (_, k) => {
    const args = [cluster.addresses, `part-${k}`, cluster.tls, String(ttl * 1_000)]
    return new RemoteProcess<ClientsMethods>(`clients ${k}`, new URL('./clients.js', import.meta.url), args)
  })
  try {
    const figures = { clients, isSecure, ...(await failOver(cluster, parts, clients, ttl * 1_000)) }
    console.table([figures])
    if (json !== undefined) await writeFile(json, `${JSON.stringify(figures, undefined, 2)}\n`)
  } finally {
    await Promise.all(parts.map((part) => part[Symbol.asyncDispose]()))
  }
}

async function failOver(
  cluster: LocalCluster,
  parts: readonly RemoteProcess<ClientsMethods>[],
  count: number,
  ttlMs: number,
): Promise<object> {
  const sumOf = async (call: (part: RemoteProcess<ClientsMethods>) => Promise<number>): Promise<number> =>
    (await Promise.all(parts.map(call))).reduce((sum, each) => sum + each, 0)
  const beganMs = performance.now()
  const opened = await sumOf((part) => part.call('connect', Math.ceil(count / parts.length)))
  const connectedMs = performance.now() - beganMs

  const counts = await Promise.all(
    cluster.clientAddresses.map((address) => sumOf((part) => part.call('countAt', address))),
  )
  const reconnected = Math.max(...counts)
  const node = cluster.nodes[counts.indexOf(reconnected)]!
  const lostBeforeKill = await sumOf((part) => part.call('locksLost'))
  const movesBefore = await sumOf((part) => part.call('moves'))
  await node.kill()
  const killedMs = performance.now()
  await Promise.all(parts.map((part) => part.call('areAway', cluster.clientAddress(node.id))))
  const reconnectedMs = Math.round(performance.now() - killedMs)
  // Further moves and losses show within this time.
  await sleep(ttlMs / 2)
  const moves = (await sumOf((part) => part.call('moves'))) - movesBefore
  return {
    opened,
    lostBeforeKill,
    connectedPerSecond: Math.round((opened / connectedMs) * 1_000),
    reconnected,
    reconnectedMs,
    movesPerSession: Number((moves / opened).toFixed(2)),
    locksLost: await sumOf((part) => part.call('locksLost')),
  }
}
