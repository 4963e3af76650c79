import { connect, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { hostOf, portOf } from '../../../src/platform/dns/names.js'
import { ATTACKER_TTL_MS, CallFailure, DISCONNECTED, type LockClient } from './lock-client.js'

/** A reply has at most 64 KiB. */
const LARGE_VALUES_MAX = 5
const CODES: Readonly<Record<string, string>> = { '-TRYAGAIN': 'BUSY', '-UNKNOWN': 'NO_LEADER' }

/** A Redis client that pipelines its commands. Its keys and values are ASCII without line breaks. */
export class RedisLockClient implements LockClient {
  readonly #address: string
  /** Each gets the first line of its reply, or undefined if the connection is closed. */
  readonly #waiting: ((head: string | undefined) => void)[] = []
  #socket: Socket | undefined
  #isClosed = false

  constructor(address: string) {
    this.#address = address
  }

  take(name: string, data = 'holder'): Promise<unknown> {
    return this.#command(['SET', name, data, 'NX', 'PX', `${ATTACKER_TTL_MS}`], '+OK')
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
    this.#socket ??= this.#connect()
    this.#socket.write(
      `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`,
    )
    const head = await new Promise<string | undefined>((resolve) => this.#waiting.push(resolve))
    if (head === undefined) throw DISCONNECTED
    if (head !== expected) throw new CallFailure(CODES[head.split(' ')[0]!] ?? 'UNEXPECTED', head)
  }

  #connect(): Socket {
    const socket = connect({ host: hostOf(this.#address), port: portOf(this.#address), noDelay: true })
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
