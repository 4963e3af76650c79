import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { Fifo } from '../../collections/fifo.js'
import { delayEnd } from './internals.js'
import type { PacedInput } from './paced-input.js'

/** To destroy a stream with its call takes up to 0.1 ms. */
export const STREAMS_PER_TURN = 64
/** A turn destroys at least this fraction of the waiting streams, so they can't pile up. */
const PART_PER_TURN = 1 / 64

/** Destroys the streams of all sessions that end, in several turns of the event loop. */
export class StreamDestroyer {
  readonly #steps = new Fifo<() => void>()
  #waiting = 0

  /** Calls `onDone` after the last of them. */
  add(streams: readonly Duplex[], onDone: () => void): void {
    if (this.#waiting === 0) setImmediate(this.#run)
    for (const stream of streams) this.#push(() => stream.destroy())
    this.#push(onDone)
  }

  #push(step: () => void): void {
    this.#steps.push(step)
    this.#waiting++
  }

  readonly #run = (): void => {
    const steps = Math.min(this.#waiting, Math.max(STREAMS_PER_TURN, this.#waiting * PART_PER_TURN))
    for (let k = 0; k < steps; k++) this.#steps.shift()!()
    this.#waiting -= Math.ceil(steps)
    if (this.#waiting > 0) setImmediate(this.#run)
  }
}

/** Replaces the two ways in which an HTTP/2 session ends, `close` and `destroy`. */
export class SessionEnd {
  readonly #session: ServerHttp2Session
  readonly #socket: Socket
  readonly #input: PacedInput
  readonly #destroyer: StreamDestroyer
  readonly #closeNow: () => void
  readonly #destroyNow: () => void
  readonly #emitEnd: () => void
  readonly #streams = new Set<ServerHttp2Stream>()
  #lastStreamId = 0
  /** The last stream that the `GOAWAY` includes. Its headers may only have begun to arrive. */
  #includedId: number | undefined
  #isDestroying = false

  /** `socket`: the one that the session reads. */
  constructor(session: ServerHttp2Session, socket: Socket, input: PacedInput, destroyer: StreamDestroyer) {
    this.#session = session
    this.#socket = socket
    this.#input = input
    this.#destroyer = destroyer
    this.#closeNow = session.close.bind(session)
    this.#destroyNow = session.destroy.bind(session)
    this.#emitEnd = delayEnd(socket, () => this.#destroyLater())
    session.close = (onClosed) => this.#close(onClosed)
    session.destroy = () => this.#destroy()
    session.on('stream', (stream) => this.#add(stream))
  }

  /** Whether its streams are being destroyed. */
  get isDestroying(): boolean {
    return this.#isDestroying
  }

  /** Streams that have their status, and are not closed yet. */
  get endedStreams(): number {
    let count = 0
    for (const stream of this.#streams) if (stream.writableEnded) count++
    return count
  }

  #add(stream: ServerHttp2Stream): void {
    this.#streams.add(stream)
    this.#lastStreamId = stream.id ?? this.#lastStreamId
    stream.on('close', () => {
      this.#streams.delete(stream)
      this.#closeIfDone()
    })
  }

  /**
   * Sends `GOAWAY` at once, but closes the session only after its last stream, and discards what arrives afterwards. If a closed
   * session gets a new stream, Node.js 20 refuses that in the middle of the read, and then uses its freed memory: three frames
   * can abort the process.
   */
  #close(onClosed: (() => void) | undefined): void {
    const session = this.#session
    if (session.destroyed) return
    if (onClosed !== undefined) session.once('close', onClosed)
    if (this.#includedId === undefined) session.goaway()
    this.#includedId ??= session.state.lastProcStreamID ?? 0
    this.#closeIfDone()
  }

  #closeIfDone(): void {
    if (this.#includedId === undefined || this.#includedId > this.#lastStreamId || this.#streams.size > 0)
      return
    this.#input.discard()
    this.#closeNow()
  }

  /** Without the error that HTTP/2 passes, of which it would make another one for each stream. */
  #destroy(): void {
    if (!this.#destroyLater()) this.#destroyNow()
  }

  /**
   * HTTP/2 would destroy all streams in one turn, also those of many sessions whose writes fail together, and leave their memory to the pause
   * of the next full garbage collection. It would also keep the socket open until their replies are written, which then no longer count.
   * Returns false if there is no stream.
   */
  #destroyLater(): boolean {
    if (this.#isDestroying) return true
    if (this.#session.destroyed || this.#streams.size === 0) return false
    this.#isDestroying = true
    this.#input.discard()
    // The socket comes first: a client repeats the calls of a lost connection, but not those that were reset.
    this.#destroyer.add([this.#socket, ...this.#streams], () => {
      this.#isDestroying = false
      this.#destroyNow()
      this.#emitEnd()
    })
    return true
  }
}
