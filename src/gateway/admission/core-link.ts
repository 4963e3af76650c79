import type { Clock } from '../../platform/clock.js'
import { CallFrameReader, CallFrameWriter, FRAME } from '../../protocol/frames.js'
import {
  connectionOfAccount,
  decodeWeight,
  LINK_FRAME_BYTES_MAX,
  purposeOfAccount,
} from '../../protocol/link.js'
import { Refusal } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { CallPurpose } from '../../protocol/operations.js'
import { RefusalError } from '../../protocol/refusal.js'

export interface CoreLinkOptions {
  readonly clock: Pick<Clock, 'soon'>
  readonly write: (bytes: Buffer) => void
  readonly onControl: (message: unknown) => void
}

export interface CreditSink {
  onCredit(purpose: CallPurpose, weight: number): void
}

export interface ResponseSink {
  /** The fingerprint of the key that signed the call's token. The call ends if that key is withdrawn. */
  readonly signer?: string | undefined
  onResponse(response: Buffer): void
  /** Ends the call. Nothing is sent to the core. */
  onEnded(refusal: RefusalError | undefined): void
  /** Ends the call here and in the core. */
  refuse(refusal: RefusalError): void
}

/** The limit keeps the numbers within V8's small integers. */
const NUMBER_MAX = 2 ** 30 - 1

/** The gateway's end of the link to the core: see `protocol/link.ts`. */
export class CoreLink {
  readonly calls = new Numbered<ResponseSink>()
  readonly connections = new Numbered<CreditSink>()
  /** While this is set, new calls are refused with it. */
  refusal: RefusalError | undefined
  readonly #writer: CallFrameWriter
  readonly #reader: CallFrameReader
  readonly #onControl: (message: unknown) => void

  constructor({ clock, write, onControl }: CoreLinkOptions) {
    this.#writer = new CallFrameWriter(clock, write)
    this.#reader = new CallFrameReader(LINK_FRAME_BYTES_MAX, this.#onFrame)
    this.#onControl = onControl
  }

  receive(piece: Buffer): void {
    this.#reader.read(piece)
  }

  sendControl(message: unknown): void {
    this.#writer.add(FRAME.control, 0, Buffer.from(JSON.stringify(message)))
  }

  flush(): void {
    this.#writer.flush()
  }

  send(type: number, number: number, payload?: Uint8Array): void {
    this.#writer.add(type, number, payload)
  }

  /** Ends all calls, and refuses new ones until `refusal` is cleared. */
  refuseAll(refusal: RefusalError): void {
    this.refusal = refusal
    for (const call of this.calls.all()) call.refuse(refusal)
  }

  readonly #onFrame = (type: number, number: number, payload: Buffer): void => {
    if (type === FRAME.message) this.calls.get(number)?.onResponse(payload)
    else if (type === FRAME.end) this.calls.get(number)?.onEnded(refusalIn(payload))
    else if (type === FRAME.control) this.#onControl(JSON.parse(payload.toString()))
    else
      this.connections
        .get(connectionOfAccount(number))!
        .onCredit(purposeOfAccount(number), decodeWeight(payload))
  }
}

function refusalIn(payload: Buffer): RefusalError | undefined {
  return payload.length === 0 ? undefined : RefusalError.in(Refusal.decode(payload))
}

/**
 * Assigns numbers to items, and reuses a number as late as possible, because frames for its previous item may
 * be in flight.
 */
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
