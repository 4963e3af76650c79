import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { PacedInput } from './paced-input.js'

/**
 * Replaces `close` of an HTTP/2 session, so that a closed session never reads a frame. Node.js would refuse a new stream in
 * the middle of the read, and then use its freed memory: three frames can abort the process.
 */
export class SessionEnd {
  readonly #input: PacedInput
  readonly #close: () => void
  #openStreams = 0
  #hasBegun = false

  constructor(session: ServerHttp2Session, input: PacedInput) {
    this.#input = input
    this.#close = session.close.bind(session)
    session.close = (onClosed) => {
      if (session.destroyed) return
      if (onClosed !== undefined) session.once('close', onClosed)
      if (!this.#hasBegun) session.goaway()
      this.#hasBegun = true
      this.#closeIfDone()
    }
  }

  /** To be called for each new stream. False: the `GOAWAY` does not include it, and HTTP/2 refuses it when that is sent. */
  admit(stream: ServerHttp2Stream): boolean {
    if (this.#hasBegun) return false
    this.#openStreams++
    stream.once('close', () => {
      this.#openStreams--
      this.#closeIfDone()
    })
    return true
  }

  #closeIfDone(): void {
    if (!this.#hasBegun || this.#openStreams > 0) return
    this.#input.discard()
    this.#close()
  }
}
