import { Redlock as SesamecareRedlock } from '@sesamecare-oss/redlock'
import { Redis } from 'ioredis'
import { createSentinel } from 'redis'
import { Mutex } from 'redis-semaphore'
import Redlock5 from 'redlock'
import { createLock, NodeRedisAdapter } from 'redlock-universal'
import Redlock4 from 'redlock4'

const TTL_MS = 8_000

/** A client of a library. `take` tries once, and extends the lock if it gets it. It rejects otherwise. */
export interface LibraryClient {
  take(): Promise<{ readonly value: string; release(): Promise<unknown> }>
  fence(value: string): Promise<number | null>
  close(): unknown
}

type Sentinels = readonly { host: string; port: number }[]

function onIoredis(library: (redis, name: string) => LibraryClient['take']) {
  return async (sentinels: Sentinels, name: string): Promise<LibraryClient> => {
    const redis = new Redis({ sentinels: [...sentinels], name: 'mymaster' }).on('error', () => undefined)
    return {
      take: library(redis, name),
      fence: (value) => redis.call('FENCE', name, value),
      close: () => redis.disconnect(),
    }
  }
}

const likeRedlock5 = (Redlock) =>
  onIoredis((redis, name) => {
    const redlock = new Redlock([redis], { retryCount: 0 })
    return async () => (await redlock.acquire([name, `${name}/second`], TTL_MS)).extend(TTL_MS)
  })

/** Each gets the name that it is to lock. */
export const NODE_LIBRARIES = {
  'redlock-4': onIoredis((redis, name) => {
    const redlock = new Redlock4([redis], { retryCount: 0 })
    return async () => {
      const lock = await (await redlock.lock(name, TTL_MS)).extend(TTL_MS)
      return { value: lock.value, release: () => lock.unlock() }
    }
  }),
  'redlock-5': likeRedlock5(Redlock5),
  sesamecare: likeRedlock5(SesamecareRedlock),
  'mutex:redis-semaphore': onIoredis((redis, name) => async () => {
    const options = { lockTimeout: TTL_MS, acquireAttemptsLimit: 1, refreshInterval: 0 }
    const mutex = new Mutex(redis, name.replace('mutex:', ''), options)
    await mutex.acquire()
    return { value: mutex.identifier, release: () => mutex.release() }
  }),
  async 'redlock-universal'(sentinels: Sentinels, key: string): Promise<LibraryClient> {
    const redis = createSentinel({ name: 'lockkeeper', sentinelRootNodes: [...sentinels] }).on(
      'error',
      () => undefined,
    )
    await redis.connect()
    const lock = createLock({ adapter: new NodeRedisAdapter(redis), key, ttl: TTL_MS, retryAttempts: 0 })
    return {
      async take() {
        const handle = await lock.acquire()
        if (!(await lock.extend(handle, TTL_MS))) throw new Error('the lock is lost')
        return { value: handle.value, release: () => lock.release(handle) }
      },
      fence: (value) => redis.sendCommand(false, ['FENCE', key, value]),
      close: () => redis.destroy(),
    }
  },
}
