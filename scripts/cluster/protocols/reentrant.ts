import { randomUUID } from 'node:crypto'
import type { Endpoint } from './endpoint.js'
import type { CallFailure, GrantedLock, LockClient } from './lock-client.js'
import { RedisWire } from './redis-wire.js'
import { channelOf, entering, extending, leaving } from './reentrant-scripts.js'

/** A Redis client that locks as Redisson does, and reads with `SCAN`. It never polls. */
export class ReentrantLockClient implements LockClient {
  readonly #endpoint: Endpoint
  readonly #wire: RedisWire
  readonly #subscribers = new Set<RedisWire>()

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
    this.#wire = new RedisWire(endpoint)
  }

  async take(name: string): Promise<GrantedLock> {
    const { ttlMs } = this.#endpoint
    const owner = randomUUID()
    await this.#wire.command(entering(name, owner, ttlMs), ':1')
    return {
      extend: () => this.#wire.command(extending(name, owner, ttlMs), ':1'),
      release: () => this.#wire.command(leaving(name, owner, 1), ':1'),
    }
  }

  async wait(name: string): Promise<GrantedLock> {
    for (;;) {
      try {
        return await this.take(name)
      } catch (failure) {
        if ((failure as CallFailure).code !== 'TIMEOUT') throw failure
        await this.#woken(name)
      }
    }
  }

  /** Resolves with the keys that match a pattern. */
  async read(pattern: string): Promise<string[]> {
    const keys: string[] = []
    let cursor = '0'
    do {
      const lines = await this.#wire.command(['SCAN', cursor, 'MATCH', pattern, 'COUNT', '4'], '*2')
      const [next, ...page] = lines.filter((line) => !/^[*$]/.test(line))
      keys.push(...page)
      cursor = next!
    } while (cursor !== '0')
    return keys
  }

  close(): void {
    for (const wire of [this.#wire, ...this.#subscribers]) wire.close()
  }

  async #woken(name: string): Promise<void> {
    let subscriber!: RedisWire
    const news = new Promise<void>((resolve) => {
      subscriber = new RedisWire(this.#endpoint, resolve)
    })
    this.#subscribers.add(subscriber)
    try {
      await subscriber.command(['SUBSCRIBE', channelOf(name)], '*3')
      await news
    } finally {
      subscriber.close()
      this.#subscribers.delete(subscriber)
    }
  }
}
