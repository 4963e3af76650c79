import type { Socket } from 'node:net'

/**
 * Begins one TLS handshake in each turn of the event loop. A handshake computes for several milliseconds, so the hundreds
 * of a pool that connects at once would keep the open connections from renewing for seconds.
 */
export class HandshakeQueue {
  readonly #waiting = new Map<Socket, () => void>()
  #isTurnUsed = false

  /** A socket joins the queue with its first bytes: many that were accepted one by one can send those at the same time. */
  add(socket: Socket, begin: () => void): void {
    socket.once('close', () => this.#waiting.delete(socket))
    socket.once('readable', () => {
      if (socket.readableLength === 0) return void socket.destroy()
      this.#waiting.set(socket, begin)
      if (!this.#isTurnUsed) this.#beginNext()
    })
  }

  readonly #beginNext = (): void => {
    const [next] = this.#waiting
    this.#isTurnUsed = next !== undefined
    if (next === undefined) return
    const [socket, begin] = next
    this.#waiting.delete(socket)
    setImmediate(this.#beginNext)
    if (!socket.destroyed) begin()
  }
}
