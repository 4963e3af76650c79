import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { Redis } from 'ioredis'
import Redlock from 'redlock'
import { ClientDriver, LANGUAGES } from '../clients/driver.js'
import type { ChaosCluster } from './chaos-cluster.js'

export const TTL_MS = 3_000
const CALL_MS_MAX = 2_000

export interface ChaosGrant {
  readonly token: number
  /** Whether the library, or else the TTL, promises that the lock is still held. */
  isHeld(): Promise<boolean>
  release(): Promise<unknown>
}

export interface ChaosLibrary extends AsyncDisposable {
  readonly name: string
  /** Our clients have processes of their own. */
  readonly driver?: ClientDriver
  /** Rejects if the lock was not granted, or if that is unknown. */
  acquire(name: string): Promise<ChaosGrant>
}

export async function connectLibraries(cluster: ChaosCluster, random: () => number): Promise<ChaosLibrary[]> {
  const folder = cluster.certificatesOf('worker')
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((file) => readFileSync(join(folder, file)))
  const anyOf = <T>(clients: T[]): T => clients[Math.floor(random() * clients.length)]!
  const options = { ttlMs: TTL_MS, env: { LOCKKEEPER_TLS: folder } }
  const ours = LANGUAGES.map(async (name) =>
    ownLibrary(name, await ClientDriver.connect(name, cluster.addresses.join(), options)),
  )
  const redis = cluster.hosts.map((host) =>
    new Redis(`rediss://${host.redis}`, { tls: { ca, cert, key }, commandTimeout: CALL_MS_MAX }).on(
      'error',
      () => undefined,
    ),
  )
  const etcd = cluster.hosts.map(
    ({ client }) =>
      new Etcd3({
        hosts: `https://${client}`,
        credentials: { rootCertificate: ca, certChain: cert, privateKey: key },
        grpcOptions: { 'grpc.max_reconnect_backoff_ms': CALL_MS_MAX, 'grpc.enable_http_proxy': 0 },
        defaultCallOptions: () => ({ deadline: Date.now() + CALL_MS_MAX }),
      }),
  )
  return [
    ...(await Promise.all(ours)),
    {
      name: 'redlock',
      acquire: (name) => lockInRedis(anyOf(redis), name),
      [Symbol.asyncDispose]: async () => {
        for (const client of redis) client.disconnect()
      },
    },
    {
      name: 'etcd3',
      acquire: (name) => lockInEtcd(anyOf(etcd), name),
      [Symbol.asyncDispose]: async () => {
        for (const client of etcd) client.close()
      },
    },
  ]
}

function ownLibrary(language: string, driver: ClientDriver): ChaosLibrary {
  return {
    name: language,
    driver,
    [Symbol.asyncDispose]: () => driver[Symbol.asyncDispose](),
    async acquire(name) {
      const token = await driver.call('lock', { name, waitMs: 2 * TTL_MS })
      return {
        token,
        isHeld: async () => ['held', 'unsure'].includes(await driver.call('state', { token })),
        release: () => driver.call('release', { token }),
      }
    },
  }
}

async function lockInRedis(redis: Redis, name: string): Promise<ChaosGrant> {
  const isHeld = untilTtl()
  const lock = await new Redlock([redis], { retryCount: 0 }).acquire([name], TTL_MS)
  const token = await redis.call('FENCE', name, lock.value)
  if (token === null) throw new Error('the key has expired')
  return { token: Number(token), isHeld, release: () => lock.release() }
}

/** The library's own `lock` sends this transaction, but hides the header that has the token. */
async function lockInEtcd(etcd: Etcd3, name: string): Promise<ChaosGrant> {
  const isHeld = untilTtl()
  const { ID } = await etcd.leaseClient.leaseGrant({ TTL: TTL_MS / 1_000 })
  const { succeeded, header } = await etcd
    .if(name, 'Create', '==', 0)
    .then(etcd.put(name).value('').lease(ID))
    .commit()
  if (!succeeded) throw new Error('the name is held')
  return { token: Number(header.revision), isHeld, release: () => etcd.leaseClient.leaseRevoke({ ID }) }
}

function untilTtl(): ChaosGrant['isHeld'] {
  const endMs = performance.now() + TTL_MS
  return async () => performance.now() < endMs
}
