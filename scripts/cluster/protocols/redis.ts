import { setTimeout as sleep } from 'node:timers/promises'
import type { Endpoint } from './endpoint.js'
import type { CallFailure, GrantedLock, LockClient } from './lock-client.js'
import { RedisWire } from './redis-wire.js'

/** A reply has at most 64 KiB. */
const LARGE_VALUES_MAX = 5
const POLL_MS = 100
const ifHeld = (call: string): string =>
  `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call(${call}) end return 0`
const EXTEND = ifHeld("'pexpire', KEYS[1], ARGV[2]")
const RELEASE = ifHeld("'del', KEYS[1]")

/** The recipe of most Redis libraries: `SET NX`, and scripts that compare the value. */
export class RedisLockClient implements LockClient {
  readonly #endpoint: Endpoint
  readonly #wire: RedisWire

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
    this.#wire = new RedisWire(endpoint)
  }

  async take(name: string, data = 'holder'): Promise<GrantedLock> {
    const ttlMs = `${this.#endpoint.ttlMs}`
    await this.#wire.command(['SET', name, data, 'NX', 'PX', ttlMs], '+OK')
    return {
      extend: () => this.#wire.command(['EVAL', EXTEND, '1', name, data, ttlMs], ':1'),
      release: () => this.#wire.command(['EVAL', RELEASE, '1', name, data], ':1'),
    }
  }

  /** Redis has no queue, so its libraries poll. */
  async wait(name: string): Promise<GrantedLock> {
    for (;;) {
      try {
        return await this.take(name)
      } catch (failure) {
        if ((failure as CallFailure).code !== 'TIMEOUT') throw failure
        await sleep(POLL_MS)
      }
    }
  }

  read(_prefix: string, names: readonly string[]): Promise<unknown> {
    const keys = names.slice(0, LARGE_VALUES_MAX)
    return this.#wire.command(['MGET', ...keys], `*${keys.length}`)
  }

  close(): void {
    this.#wire.close()
  }
}
