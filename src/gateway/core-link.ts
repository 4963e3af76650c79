import { FairScheduler } from '../collections/fair-scheduler.js'
import type { Clock } from '../platform/clock.js'
import { CallFrameReader, CallFrameWriter, FRAME } from '../protocol/frames.js'
import { costOf, LINK_FRAME_BYTES_MAX, LINK_WINDOW } from '../protocol/link.js'
import { Refusal } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../protocol/refusal.js'

export interface CoreLinkOptions {
  readonly clock: Pick<Clock, 'soon'>
  readonly write: (bytes: Buffer) => void
  readonly onControl: (message: unknown) => void
}

export interface QueuedFrame {
  readonly type: number
  readonly call: number
  readonly payload: Uint8Array
}

/** A connection of a client, as the link sees it. */
export interface FrameSource {
  /** Equal for the connections of one user. */
  readonly user: string
  readonly hasFrames: boolean
  takeFrame(): QueuedFrame
  /** The core holds too much of this connection, or no longer does. */
  setPausedByCore(isPaused: boolean): void
}

/** A call in progress, as the link sees it. */
export interface ResponseSink {
  onResponse(response: Buffer): void
  /** Ends the call. Nothing is sent to the core. */
  onEnded(refusal: RefusalError | undefined): void
  /** Ends the call here and in the core. */
  refuse(refusal: RefusalError): void
}

/** The scheduler counts in milliseconds. The core takes about one for this cost. */
const COST_PER_MS = 32 * 1024
/** Numbers up to this are small integers in V8. */
const NUMBER_MAX = 2 ** 30 - 1

/**
 * The gateway's end of the link to the core: see `protocol/link.ts`. It sends frames only within the credit window.
 * Beyond that, they wait in their connections, and users take turns.
 */
export class CoreLink {
  /** By their numbers on the link. */
  readonly calls = new Numbered<ResponseSink>()
  readonly connections = new Numbered<FrameSource>()
  /** While it is set, new calls are refused with it. */
  refusal: RefusalError | undefined
  readonly #writer: CallFrameWriter
  readonly #reader: CallFrameReader
  readonly #onControl: (message: unknown) => void
  readonly #waiting = new FairScheduler<FrameSource>()
  #uncredited = 0

  constructor({ clock, write, onControl }: CoreLinkOptions) {
    this.#writer = new CallFrameWriter(clock, write)
    this.#reader = new CallFrameReader(LINK_FRAME_BYTES_MAX, this.#onFrame)
    this.#onControl = onControl
  }

  /** Bytes from the core. */
  receive(piece: Buffer): void {
    this.#reader.read(piece)
  }

  sendControl(message: unknown): void {
    this.#writer.add(FRAME.control, 0, Buffer.from(JSON.stringify(message)))
  }

  /** Writes now what would be written at the end of this turn. */
  flush(): void {
    this.#writer.flush()
  }

  /** Returns false if the frame has to wait: then keep it, and call `schedule` for the first one that waits. */
  trySend(type: number, call: number, payload: Uint8Array): boolean {
    if (this.#uncredited >= LINK_WINDOW) return false
    this.#uncredited += costOf(payload)
    this.#writer.add(type, call, payload)
    return true
  }

  /** Takes the frames of `source` in its turns, until it has none. */
  schedule(source: FrameSource): void {
    this.#waiting.add(source.user, source)
  }

  /** Ends all calls, and refuses new ones until `refusal` is cleared. */
  refuseAll(refusal: RefusalError): void {
    this.refusal = refusal
    for (const call of this.calls.all()) call.refuse(refusal)
  }

  readonly #onFrame = (type: number, number: number, payload: Buffer): void => {
    if (type === FRAME.message) this.calls.get(number)?.onResponse(payload)
    else if (type === FRAME.end) this.calls.get(number)?.onEnded(refusalIn(payload))
    else if (type === FRAME.credit) this.#onCredit(number)
    else if (type === FRAME.control) this.#onControl(JSON.parse(payload.toString()))
    else this.connections.get(number)?.setPausedByCore(type === FRAME.pause)
  }

  #onCredit(cost: number): void {
    this.#uncredited -= cost
    while (this.#uncredited < LINK_WINDOW) {
      const source = this.#waiting.take()
      if (source === undefined) return
      const { type, call, payload } = source.takeFrame()
      this.#waiting.charge(costOf(payload) / COST_PER_MS)
      if (source.hasFrames) this.schedule(source)
      this.trySend(type, call, payload)
    }
  }
}

function refusalIn(payload: Buffer): RefusalError | undefined {
  return payload.length === 0 ? undefined : RefusalError.in(Refusal.decode(payload))
}

/** Gives items numbers that were not used for a long time: frames for an earlier item may still be in flight. */
class Numbered<Item> {
  readonly #byNumber = new Map<number, Item>()
  #last = 0

  add(item: Item): number {
    do this.#last = (this.#last % NUMBER_MAX) + 1
    while (this.#byNumber.has(this.#last))
    this.#byNumber.set(this.#last, item)
    return this.#last
  }

  get(number: number): Item | undefined {
    return this.#byNumber.get(number)
  }

  delete(number: number): void {
    this.#byNumber.delete(number)
  }

  all(): readonly Item[] {
    return [...this.#byNumber.values()]
  }
}
