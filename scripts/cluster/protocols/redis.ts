import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Endpoint, socketTo } from './endpoint.js'
import { CallFailure, DISCONNECTED, type GrantedLock, type LockClient } from './lock-client.js'

/** A reply has at most 64 KiB. */
const LARGE_VALUES_MAX = 5
const CODES: Readonly<Record<string, string>> = {
  '-TRYAGAIN': 'BUSY',
  '-UNKNOWN': 'NO_LEADER',
  '-NOPERM': 'PERMISSION_DENIED',
  '$-1': 'TIMEOUT',
  ':0': 'NOT_HELD',
}
const POLL_MS = 100
const ifHeld = (call: string): string =>
  `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call(${call}) end return 0`
const EXTEND = ifHeld("'pexpire', KEYS[1], ARGV[2]")
const RELEASE = ifHeld("'del', KEYS[1]")

/** A Redis client that pipelines its commands. Its keys and values are ASCII without line breaks. */
export class RedisLockClient implements LockClient {
  readonly #endpoint: Endpoint
  /** Each gets the first line of its reply, or undefined if the connection is closed. */
  readonly #waiting: ((head: string | undefined) => void)[] = []
  #socket: Socket | undefined
  #isClosed = false

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
  }

  async take(name: string, data = 'holder'): Promise<GrantedLock> {
    const ttlMs = `${this.#endpoint.ttlMs}`
    await this.#command(['SET', name, data, 'NX', 'PX', ttlMs], '+OK')
    return {
      extend: () => this.#command(['EVAL', EXTEND, '1', name, data, ttlMs], ':1'),
      release: () => this.#command(['EVAL', RELEASE, '1', name, data], ':1'),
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
    return this.#command(['MGET', ...keys], `*${keys.length}`)
  }

  close(): void {
    this.#isClosed = true
    this.#socket?.destroy()
  }

  async #command(words: readonly string[], expected: string): Promise<void> {
    if (this.#isClosed) throw DISCONNECTED
    if (this.#socket === undefined) {
      this.#socket = this.#connect()
      if (this.#endpoint.token !== undefined) await this.#command(['AUTH', this.#endpoint.token], '+OK')
    }
    this.#socket.write(
      `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`,
    )
    const head = await new Promise<string | undefined>((resolve) => this.#waiting.push(resolve))
    if (head === undefined) throw DISCONNECTED
    if (head !== expected) throw new CallFailure(CODES[head.split(' ')[0]!] ?? 'UNEXPECTED', head)
  }

  #connect(): Socket {
    const socket = socketTo(this.#endpoint)
    let head = ''
    let linesLeft = 0
    const lines = createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY })
    lines.on('error', () => undefined)
    lines.on('line', (line) => {
      if (linesLeft === 0) head = line
      else linesLeft--
      if (line.startsWith('*')) linesLeft += Number(line.slice(1))
      else if (/^\$\d/.test(line)) linesLeft++
      if (linesLeft === 0) this.#waiting.shift()?.(head)
    })
    return socket
      .on('error', () => undefined)
      .on('close', () => {
        this.#socket = undefined
        for (const resolve of this.#waiting.splice(0)) resolve(undefined)
      })
  }
}
