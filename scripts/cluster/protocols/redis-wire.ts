import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { type Endpoint, socketTo } from './endpoint.js'
import { CallFailure, DISCONNECTED } from './lock-client.js'

/** By the start of the reply. */
const CODES: Readonly<Record<string, string>> = {
  '-TRYAGAIN': 'BUSY',
  '-UNKNOWN': 'NO_LEADER',
  '-NOPERM': 'PERMISSION_DENIED',
  '$-1': 'TIMEOUT',
  ':0': 'NOT_HELD',
}

/** A connection that pipelines its commands. Their words are ASCII without line breaks. */
export class RedisWire {
  readonly #endpoint: Endpoint
  readonly #onNews: () => void
  /** Each gets the lines of its reply, or undefined if the connection is closed. */
  readonly #waiting: ((reply: string[] | undefined) => void)[] = []
  #socket: Socket | undefined
  #isClosed = false

  /** `onNews` is called for each message of a channel, and when the connection ends. */
  constructor(endpoint: Endpoint, onNews: () => void = () => undefined) {
    this.#endpoint = endpoint
    this.#onNews = onNews
  }

  /** Resolves with the lines of the reply. Rejects unless the first one is as expected. */
  async command(words: readonly string[], expected: string): Promise<string[]> {
    if (this.#isClosed) throw DISCONNECTED
    if (this.#socket === undefined) {
      this.#socket = this.#connect()
      if (this.#endpoint.token !== undefined) await this.command(['AUTH', this.#endpoint.token], '+OK')
    }
    this.#socket.write(
      `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`,
    )
    const reply = await new Promise<string[] | undefined>((resolve) => this.#waiting.push(resolve))
    if (reply === undefined) throw DISCONNECTED
    const head = reply[0]!
    if (head !== expected) throw new CallFailure(codeOf(head), head)
    return reply
  }

  close(): void {
    this.#isClosed = true
    this.#socket?.destroy()
  }

  #connect(): Socket {
    const socket = socketTo(this.#endpoint)
    const reply: string[] = []
    let linesLeft = 0
    const lines = createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY })
    lines.on('error', () => undefined)
    lines.on('line', (line) => {
      if (reply.push(line) > 1) linesLeft--
      if (line.startsWith('*')) linesLeft += Number(line.slice(1))
      else if (/^\$\d/.test(line)) linesLeft++
      if (linesLeft === 0) (this.#waiting.shift() ?? this.#onNews)(reply.splice(0))
    })
    return socket
      .on('error', () => undefined)
      .on('close', () => {
        this.#socket = undefined
        for (const resolve of this.#waiting.splice(0)) resolve(undefined)
        this.#onNews()
      })
  }
}

function codeOf(head: string): string {
  return Object.entries(CODES).find(([start]) => head.startsWith(start))?.[1] ?? 'UNEXPECTED'
}
