import type { ServerHttp2Stream } from 'node:http2'
import { detached } from '../detached.js'
import type { PortConnection } from './connection.js'
import { onEachPiece } from './internals.js'
import { PIECE_BYTES } from './limits.js'

/** Counts the data of a call from its arrival until gRPC reads it. HTTP/2 keeps an object for each piece, however small. */
export class CallInput {
  /** The pieces that have arrived so far. */
  arrivals = 0
  readonly #count: (bytes: number) => void
  #unreadBytes = 0
  #isClosed = false

  /** `count` adds bytes, which may be negative, to the received data of the connection. */
  constructor(stream: ServerHttp2Stream, connection: PortConnection, count: (bytes: number) => void) {
    this.#count = count
    onEachPiece(stream, (piece) => {
      this.arrivals++
      connection.countFinished(piece.length)
      this.#add(piece.length + PIECE_BYTES)
      return detached(piece)
    })
  }

  /** The call no longer waits in the queue of its connection, which kept its data even if the stream was closed. */
  countUntilClosed(stream: ServerHttp2Stream): void {
    const end = (): void => {
      this.#add(-this.#unreadBytes)
      this.#isClosed = true
      // gRPC would now read what is left, piece by piece, and all calls of a connection may close in one turn.
      stream.resume = () => stream
    }
    if (stream.destroyed) end()
    else stream.once('close', end)
  }

  onRead(piece: Buffer): void {
    this.#add(-piece.length - PIECE_BYTES)
  }

  #add(bytes: number): void {
    if (this.#isClosed) return
    this.#unreadBytes += bytes
    this.#count(bytes)
  }
}
