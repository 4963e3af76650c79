import type { Socket } from 'node:net'

/**
 * Starts at most one TLS handshake per turn of the event loop. Each takes several milliseconds of CPU, so
 * hundreds at once would delay renewals on open connections for seconds.
 */
export class HandshakeQueue {
  readonly #waiting = new Map<Socket, () => void>()
  #isTurnUsed = false

  /**
   * Queues the handshake once the socket's first bytes arrive. Pacing the accepts would not spread the
   * handshakes, because sockets that were accepted apart can send their first bytes together.
   */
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
