import { Redis } from 'ioredis'
import { eventually } from '../../support/harness/eventually.js'
import type { FailingStore } from '../../support/suites/store-failures.js'
import { DatabaseServer } from './database-server.js'

async function call({ url }: DatabaseServer, command: string, ...args: (string | number)[]): Promise<string> {
  const client = new Redis(url)
  return String(await client.call(command, ...args).finally(() => client.disconnect()))
}

function until(server: DatabaseServer, command: [string, ...string[]], text: string): Promise<unknown> {
  return eventually(text, 60_000, async () => (await call(server, ...command)).includes(text) || undefined)
}

/** A primary, and a server that becomes its replica and then takes its place. */
export async function redisStore(isCluster: boolean): Promise<FailingStore> {
  const [old, next] = [await DatabaseServer.redis(isCluster), await DatabaseServer.redis(isCluster)]
  const portOf = ({ url }: DatabaseServer): string => new URL(url).port
  let primary = old
  const untilReady = async () => isCluster && until(primary, ['cluster', 'info'], 'cluster_state:ok')
  if (isCluster) await call(old, 'cluster', 'addslotsrange', 0, 16_383)
  await untilReady()

  async function replicate(): Promise<void> {
    if (!isCluster) return void (await call(next, 'replicaof', '127.0.0.1', portOf(old)))
    const busPort = /@(\d+)/.exec(await call(old, 'cluster', 'nodes'))![1]!
    const id = await call(old, 'cluster', 'myid')
    await call(next, 'cluster', 'meet', '127.0.0.1', portOf(old), busPort)
    await until(next, ['cluster', 'nodes'], id)
    await call(next, 'cluster', 'replicate', id)
    await until(old, ['cluster', 'nodes'], 'slave')
  }

  async function failOver(): Promise<void> {
    await replicate()
    await until(next, ['info'], 'master_link_status:up')
    if (isCluster) await call(next, 'cluster', 'failover', 'takeover')
    else {
      await call(next, 'replicaof', 'no', 'one')
      await call(old, 'replicaof', '127.0.0.1', portOf(next))
    }
    await until(old, ['info'], 'master_link_status:up')
    primary = next
    await untilReady()
  }

  return {
    get url() {
      return primary.url
    },
    requestsOfWrite: [/function work/],
    count: async (name) => Number(await call(primary, 'incrby', `{${name}}`, 0)),
    async restart() {
      await call(primary, 'save')
      await primary.restart()
      await untilReady()
    },
    failovers: [['replica', failOver]],
    async [Symbol.asyncDispose]() {
      for (const server of [old, next]) await server[Symbol.asyncDispose]()
    },
  }
}
