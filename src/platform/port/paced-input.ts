import type { Socket } from 'node:net'
import { Fifo } from '../../collections/fifo.js'
import { FrameScanner, FULL_PIECE, SMALL_PIECE } from './frame-scanner.js'
import type { InputLane, ScheduleInput } from './input-queue.js'

/** With this many reads or bytes, the socket stops reading. A read may be a single byte, or a whole record of TLS. */
const HELD_READS_MAX = 4
const HELD_BYTES_MAX = 16 * 1024
/** What a read takes besides its bytes. */
export const READ_OVERHEAD_BYTES = 640
/** More than can be on its way when a session is closed. The socket is closed beyond this. */
const DISCARDED_BYTES_MAX = 256 * 1024

/**
 * Makes a socket emit one piece of the `FrameScanner` in each step of the `InputQueue`.
 * Otherwise HTTP/2 would get a whole record of TLS, or all that has arrived while it was writing, without a pause.
 */
export class PacedInput {
  readonly #socket: Socket
  readonly #schedule: ScheduleInput
  readonly #onAbuse: (reason: string) => void
  readonly #push: (piece: Buffer | null) => boolean
  /** What the socket has read. It is not divided in advance, because a read can have 1,800 parts. Null is the end of the data. */
  readonly #held = new Fifo<Buffer | null>()
  readonly #scanner = new FrameScanner()
  #heldReads = 0
  /** Of the first read, those that have been emitted. */
  #emittedBytes = 0
  #heldBytes = 0
  #isDiscarding = false
  #discardedBytes = 0
  #lane: InputLane = 'new'
  #isDue = false

  /** After `onAbuse` the socket emits no further data, and must be closed. */
  constructor(socket: Socket, schedule: ScheduleInput, onAbuse: (reason: string) => void) {
    this.#socket = socket
    this.#schedule = schedule
    this.#onAbuse = onAbuse
    this.#push = socket.push.bind(socket)
    socket.push = (data: Buffer | null) => this.#receive(data)
    // The socket asks for more after each piece, and a record of TLS would bring four.
    const read = socket._read.bind(socket)
    socket._read = (size) => {
      if (this.#hasRoom) read(size)
    }
    socket.on('resume', () => this.#emitSoon())
  }

  /** Also the unfinished headers that HTTP/2 keeps, which take up to twice their encoded size. */
  get heldBytes(): number {
    return this.#heldBytes + READ_OVERHEAD_BYTES * this.#heldReads + 2 * this.#scanner.unfinishedHeaderBytes
  }

  /** From now on the socket emits only its end. */
  discard(): void {
    this.#isDiscarding = true
  }

  /** Returns whether the socket may read more. */
  #receive(data: Buffer | null): boolean {
    this.#held.push(data)
    this.#heldReads++
    this.#heldBytes += data?.length ?? 0
    this.#emitSoon()
    return this.#hasRoom
  }

  get #hasRoom(): boolean {
    return this.#heldReads < HELD_READS_MAX && this.#heldBytes < HELD_BYTES_MAX
  }

  /** A piece that has begun is finished unless HTTP/2 pauses. Otherwise a client with small frames would get only one through in each of its steps. */
  readonly #emit = (): void => {
    this.#isDue = false
    if (!this.#canEmit) return
    this.#scanner.beginPiece(this.#lane === 'new' ? SMALL_PIECE : FULL_PIECE)
    // The end has a step of its own, after the events of the last data.
    if (this.#held.first === null) this.#emitPart()
    while (Buffer.isBuffer(this.#held.first) && this.#scanner.hasRoom && this.#isFlowing) this.#emitPart()
    this.#lane = this.#held.first === undefined ? 'new' : 'backlog'
    this.#emitSoon()
  }

  #emitPart(): void {
    const part = this.#takePart()
    const { abuse } = this.#scanner
    if (!this.#isDiscarding && abuse !== undefined) {
      this.discard()
      this.#onAbuse(abuse)
    }
    if (this.#isDiscarding && part !== null) this.#drop(part)
    else this.#push(part)
  }

  #takePart(): Buffer | null {
    const read = this.#held.first as Buffer | null
    const rest = read === null || this.#emittedBytes === 0 ? read : read.subarray(this.#emittedBytes)
    const part = rest === null || this.#isDiscarding ? rest : this.#scanner.nextPart(rest)
    this.#heldBytes -= part?.length ?? 0
    this.#emittedBytes += part?.length ?? 0
    if (part === rest) {
      this.#held.shift()
      this.#heldReads--
      this.#emittedBytes = 0
    }
    return part
  }

  #drop(part: Buffer): void {
    this.#discardedBytes += part.length
    if (this.#discardedBytes > DISCARDED_BYTES_MAX) this.#socket.destroy()
    // An empty part makes the socket ask for more.
    else this.#push(part.subarray(0, 0))
  }

  #emitSoon(): void {
    if (this.#isDue || !this.#canEmit) return
    this.#isDue = true
    this.#schedule(this.#held.first === null ? 'end' : this.#lane, this.#emit)
  }

  get #canEmit(): boolean {
    return this.#held.first !== undefined && this.#isFlowing
  }

  get #isFlowing(): boolean {
    return !this.#socket.isPaused() && !this.#socket.destroyed
  }
}
