import { once } from 'node:events'
import { connect, type Socket } from 'node:net'

/** Words are bytes, one for each character. */
export function encodeCommand(words: readonly (string | number)[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${String(word).length}\r\n${word}\r\n`).join('')}`
}

/** A Redis client that shows replies as they are sent, with a space for each line break: `*2 :1 $1 a`. */
export class RawRedisClient implements Disposable {
  readonly socket: Socket
  readonly closed: Promise<unknown>
  readonly #waiting: ((reply: string) => void)[] = []
  #input = ''

  constructor(socket: Socket) {
    this.socket = socket
    this.closed = new Promise((resolve) => socket.once('close', resolve))
    socket.on('error', () => undefined)
    socket.on('close', () => {
      for (const resolve of this.#waiting.splice(0)) resolve('closed')
    })
    socket.setEncoding('latin1').on('data', (text: string) => {
      this.#input += text
      for (let end = this.#endOf(0); end >= 0; end = this.#endOf(0)) {
        this.#waiting.shift()!(this.#input.slice(0, end - 2).replaceAll('\r\n', ' '))
        this.#input = this.#input.slice(end)
      }
    })
  }

  static async connect(address: string): Promise<RawRedisClient> {
    const [host, port] = address.split(':')
    const socket = connect({ host, port: Number(port), noDelay: true })
    await once(socket, 'connect')
    return new RawRedisClient(socket)
  }

  call(...words: readonly (string | number)[]): Promise<string> {
    return this.send(encodeCommand(words))
  }

  /** For words without spaces. */
  line(words: string): Promise<string> {
    return this.call(...words.split(' '))
  }

  /** Resolves with the next reply, or `closed`. */
  send(bytes: string): Promise<string> {
    if (this.socket.destroyed) return Promise.resolve('closed')
    this.socket.write(bytes, 'latin1')
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  [Symbol.dispose](): void {
    this.socket.destroy()
  }

  /** The end of the reply that begins at `start`; -1 if it is incomplete. */
  #endOf(start: number): number {
    const lineEnd = this.#input.indexOf('\r\n', start)
    if (lineEnd < 0) return -1
    const [kind, count] = [this.#input[start]!, Number(this.#input.slice(start + 1, lineEnd))]
    let end = lineEnd + 2
    if (kind === '$' && count >= 0) return end + count + 2 <= this.#input.length ? end + count + 2 : -1
    const items = kind === '%' ? 2 * count : '*>'.includes(kind) ? count : 0
    for (let item = 0; item < items && end >= 0; item++) end = this.#endOf(end)
    return end
  }
}
