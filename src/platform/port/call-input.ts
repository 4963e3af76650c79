import type { ServerHttp2Stream } from 'node:http2'
import { copyIfSmallView } from '../small-views.js'
import type { PortConnection } from './connection.js'
import { neverResume, onEachPiece } from './internals.js'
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
      return copyIfSmallView(piece)
    })
  }

  /** To be called when the call leaves the queue of its connection. Until then its data counts even if the stream is closed. */
  countUntilClosed(stream: ServerHttp2Stream): void {
    const end = (): void => {
      this.#add(-this.#unreadBytes)
      this.#isClosed = true
      neverResume(stream)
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
