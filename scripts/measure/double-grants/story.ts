import { setTimeout as sleep } from 'node:timers/promises'
import { Redis } from 'ioredis'

/** No lock expires during the story. */
const TTL_MS = 600_000
const LOAD_MS = 1_000
const CHECKED_AT_ONCE = 64

/** Servers that speak the Redis protocol, of which one takes the writes. */
export interface ReplicatedStore extends AsyncDisposable {
  /** 'host:port'. */
  readonly primary: string
  /** From now on, the primary reaches its clients, but not the other servers. */
  cutOff(): void
  /** Kills the primary at once. Resolves with the address of a server that takes writes afterwards. */
  failOver(): Promise<string>
}

export async function connectOnce(address: string): Promise<Redis> {
  const redis = new Redis(`redis://${address}`, { lazyConnect: true, retryStrategy: () => null })
  await redis.on('error', () => undefined).connect()
  return redis
}

/**
 * Workers take locks and keep them. After the failover, a second client asks for each lock that was acknowledged.
 *
 * @param cutOffMs how long the primary is cut off from the other servers before it is killed; 0: not at all
 */
export async function countDoubleGrants(
  store: ReplicatedStore,
  workers: number,
  cutOffMs: number,
): Promise<{ readonly held: number; readonly grantedTwice: number }> {
  const held: string[] = []
  const clients = await Promise.all(Array.from({ length: workers }, () => connectOnce(store.primary)))
  const working = Promise.allSettled(
    clients.map(async (client, worker) => {
      for (let turn = 0; ; turn++) {
        const name = `orders/${worker}/${turn}`
        if (await take(client, name, 'first')) held.push(name)
      }
    }),
  )
  // On a busy machine, the first locks may take longer than the load.
  await Promise.all(clients.map((client) => client.ping()))
  await sleep(LOAD_MS)
  if (cutOffMs > 0) {
    store.cutOff()
    await sleep(cutOffMs)
  }
  const second = await connectOnce(await store.failOver())
  await working
  for (const client of clients) client.disconnect()
  let grantedTwice = 0
  try {
    for (let from = 0; from < held.length; from += CHECKED_AT_ONCE) {
      const attempts = held.slice(from, from + CHECKED_AT_ONCE).map((name) => take(second, name, 'second'))
      grantedTwice += (await Promise.all(attempts)).filter(Boolean).length
    }
    if (held.length === 0 || !(await take(second, 'free', 'second')))
      throw new Error('the servers grant no locks')
  } finally {
    second.disconnect()
  }
  return { held: held.length, grantedTwice }
}

async function take(client: Redis, name: string, value: string): Promise<boolean> {
  return (await client.set(name, value, 'PX', TTL_MS, 'NX')) === 'OK'
}
