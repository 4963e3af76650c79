import type { Socket } from 'node:net'
import type { WorkQueue } from '../work-queue.js'
import type { PortConnection } from './connection.js'
import { SocketFilter } from './socket-filter.js'

/** Some thirty of the shortest requests. */
const PIECE_BYTES = 1_024
/** What HTTP does with them follows later in the turn. */
export const STEPS_PER_PIECE = 32

/**
 * A connection as HTTP sees it. HTTP would otherwise handle all requests that a client has sent at once in one turn of the
 * event loop, and there may be thousands.
 */
export class HttpInput extends SocketFilter {
  readonly connection: PortConnection
  readonly isEncrypted: boolean
  readonly #work: WorkQueue
  /** Received data is still being passed on. */
  #isBusy = false
  /** HTTP reads what it gets. Otherwise, nothing is read from the source. */
  #isRead = false

  /** `source`: the socket, or the one that decrypts it. */
  constructor(connection: PortConnection, source: Socket, work: WorkQueue) {
    // See `stopReadingAhead`. Requests get the same limit.
    super(source, { readableHighWaterMark: 1 })
    const { socket } = connection
    this.connection = connection
    this.isEncrypted = source !== socket
    this.#work = work
    this.on('error', () => undefined)
    source.on('error', () => undefined)
    source.on('data', (bytes: Buffer) => this.#receive(bytes))
    source.on('end', () => this.push(null))
    source.on('close', () => this.destroy())
    socket.on('timeout', () => this.emit('timeout'))
  }

  get remoteAddress(): string | undefined {
    return this.connection.socket.remoteAddress
  }

  /** HTTP closes a connection that is silent for too long. */
  setTimeout(ms: number): this {
    this.connection.socket.setTimeout(ms)
    return this
  }

  override _read(): void {
    this.#isRead = true
    if (!this.#isBusy) this.source.resume()
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    super._destroy(error, () => {
      this.connection.socket.destroy()
      callback(error)
    })
  }

  #receive(bytes: Buffer): void {
    this.source.pause()
    this.#isBusy = true
    this.#isRead = false
    let done = 0
    this.#work.add(this.connection, () => {
      if (this.destroyed) return false
      this.#work.spend(STEPS_PER_PIECE)
      this.push(bytes.subarray(done, done + PIECE_BYTES))
      done += PIECE_BYTES
      if (done < bytes.length) return true
      this.#isBusy = false
      if (this.#isRead) this.source.resume()
      return false
    })
  }
}
