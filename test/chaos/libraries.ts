import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { Redis } from 'ioredis'
import Redlock from 'redlock'
import { ClientDriver, LANGUAGES } from '../clients/driver.js'
import { emptyFolder } from '../clients/tools.js'
import { buildGo } from '../compatibility/etcd/programs.js'
import type { ChaosCluster } from './chaos-cluster.js'

export const TTL_MS = 3_000
const CALL_MS_MAX = 2_000

export const CAPACITY = 3

/** A number asks for so many permits of a semaphore. */
export type ChaosMode = 'exclusive' | 'shared' | number

interface ChaosGrant {
  readonly token: number
  /** The token is a revision during the hold, as in etcd. It orders the holds of its name, but another name can have the same one. */
  readonly isRevision?: boolean
  /** Whether the library, or else the TTL, promises that the lock is still held. */
  isHeld(): Promise<boolean>
  release(): Promise<unknown>
}

export interface ChaosLibrary extends AsyncDisposable {
  readonly name: string
  /** Only our own clients have shared locks, semaphores and `once`. */
  readonly isOurs?: boolean
  /** The process of the library, if it has its own. */
  readonly driver?: ClientDriver
  /** Rejects if the lock was not granted, or if that is unknown. */
  acquire(name: string, mode: ChaosMode): Promise<ChaosGrant>
}

export async function connectLibraries(cluster: ChaosCluster, random: () => number): Promise<ChaosLibrary[]> {
  const folder = cluster.certificatesOf('worker')
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((file) => readFileSync(join(folder, file)))
  const anyOf = <T>(clients: T[]): T => clients[Math.floor(random() * clients.length)]!
  const options = { ttlMs: TTL_MS, env: { LOCKKEEPER_TLS: folder } }
  const ours = LANGUAGES.map(async (name) =>
    ownLibrary(name, await ClientDriver.connect(name, cluster.addresses.join(), options)),
  )
  const command = [await buildGo('mutex-driver.go', emptyFolder())]
  const mutex = await ClientDriver.connect('Go', cluster.addresses.join(), { ...options, command })
  const redis = cluster.hosts.map((host) =>
    new Redis(`rediss://${host.redis.address}`, { tls: { ca, cert, key }, commandTimeout: CALL_MS_MAX }).on(
      'error',
      () => undefined,
    ),
  )
  const etcd = cluster.hosts.map(
    ({ client }) =>
      new Etcd3({
        hosts: `https://${client.address}`,
        credentials: { rootCertificate: ca, certChain: cert, privateKey: key },
        grpcOptions: {
          // From Node.js 25 on, grpc-js cannot use TLS with an IP address as the server's name.
          'grpc.ssl_target_name_override': 'localhost',
          'grpc.max_reconnect_backoff_ms': CALL_MS_MAX,
          'grpc.enable_http_proxy': 0,
        },
        defaultCallOptions: () => ({ deadline: Date.now() + CALL_MS_MAX }),
      }),
  )
  return [
    ...(await Promise.all(ours)),
    {
      name: 'concurrency.Mutex',
      driver: mutex,
      acquire: (name) => lockWithMutex(mutex, name),
      [Symbol.asyncDispose]: () => mutex[Symbol.asyncDispose](),
    },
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
    isOurs: true,
    driver,
    [Symbol.asyncDispose]: () => driver[Symbol.asyncDispose](),
    async acquire(name, mode) {
      const token = await (typeof mode === 'number'
        ? driver.call('permits', { name, permits: mode, capacity: CAPACITY })
        : driver.call('lock', { name, shared: mode === 'shared', waitMs: 2 * TTL_MS }))
      return {
        token,
        isHeld: async () => ['held', 'unsure'].includes(await driver.call('state', { token })),
        release: () => driver.call('release', { token }),
      }
    },
  }
}

async function lockWithMutex(driver: ClientDriver, name: string): Promise<ChaosGrant> {
  const askedMs = performance.now()
  const token = await driver.call('lock', { name })
  const isHeld = whileRenewed(askedMs, () => driver.call('state', { token }))
  return { token, isRevision: true, isHeld, release: () => driver.call('release', { token }) }
}

async function lockInRedis(redis: Redis, name: string): Promise<ChaosGrant> {
  const askedMs = performance.now()
  let lock = await new Redlock([redis], { retryCount: 0 }).acquire([name], TTL_MS)
  const token = await redis.call('FENCE', name, lock.value)
  if (token === null) throw new Error('the key has expired')
  const isHeld = whileRenewed(askedMs, async () => {
    lock = await lock.extend(TTL_MS)
  })
  return { token: Number(token), isHeld, release: () => lock.release() }
}

/** The library's own `lock` sends this transaction, but hides the header that has the token. */
async function lockInEtcd(etcd: Etcd3, name: string): Promise<ChaosGrant> {
  const askedMs = performance.now()
  const { ID } = await etcd.leaseClient.leaseGrant({ TTL: TTL_MS / 1_000 })
  const { succeeded, header } = await etcd
    .if(name, 'Create', '==', 0)
    .then(etcd.put(name).value('').lease(ID))
    .commit()
  if (!succeeded) throw new Error('the name is held')
  const isHeld = whileRenewed(askedMs, () => renewLease(etcd, ID))
  return { token: Number(header.revision), isHeld, release: () => etcd.leaseClient.leaseRevoke({ ID }) }
}

async function renewLease(etcd: Etcd3, ID: string): Promise<void> {
  const stream = await etcd.leaseClient.leaseKeepAlive()
  stream.on('error', () => undefined).write({ ID })
  const [{ TTL }] = await once(stream, 'data').finally(() => stream.cancel())
  if (Number(TTL) <= 0) throw new Error('the lease has expired')
}

/** A holder may rely on its lock for one TTL after it has asked for the lock, or for a renewal that has succeeded. */
function whileRenewed(askedMs: number, renew: () => Promise<unknown>): ChaosGrant['isHeld'] {
  let confirmedMs = askedMs
  let triedMs = askedMs
  return async () => {
    const nowMs = performance.now()
    if (nowMs - triedMs > TTL_MS / 4) {
      triedMs = nowMs
      const renewal = renew().then(
        () => (confirmedMs = Math.max(confirmedMs, nowMs)),
        () => undefined,
      )
      if (nowMs >= confirmedMs + TTL_MS) await renewal
    }
    return nowMs < confirmedMs + TTL_MS
  }
}
