import type { Clock } from '../../platform/clock.js'
import { WorkQueue } from '../../platform/work-queue.js'
import { CallFrameReader, CallFrameWriter, FRAME } from '../../protocol/frames.js'
import {
  connectionOfAccount,
  decodeStart,
  decodeWeight,
  encodeWeight,
  LINK_FRAME_BYTES_MAX,
  type LinkedStart,
  purposeOfAccount,
} from '../../protocol/link.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import type { CallPurpose } from '../../protocol/operations.js'
import { RefusalError } from '../../protocol/refusal.js'
import { Charge } from './charge.js'
import { type CallLink, LinkedCall, LinkedConnection } from './linked-call.js'

export interface LinkServer {
  readonly queues: Readonly<Record<CallPurpose | 'reads', WorkQueue>>
  open(call: LinkedCall, start: LinkedStart): void
}

export interface GatewayLinkOptions {
  readonly clock: Clock
  /** Returns false under backpressure. Call `onDrained` when the gateway has caught up. */
  readonly write: (bytes: Buffer) => boolean
  /** Returns undefined while the node can't serve yet. Calls are then refused. */
  readonly server: () => LinkServer | undefined
  readonly onControl: (message: unknown) => void
}

const LOADING = new RefusalError('NO_LEADER', 'this node loads its data, or is being repaired by its peers')
/**
 * Smaller amounts of credit wait to be sent with other frames. Every connection's share is at least this
 * large, so none stalls meanwhile.
 */
const URGENT_CREDIT = Math.min(...Object.values(NODE_LIMITS.credit).map(({ shareBytesMin }) => shareBytesMin))

/** The core's end of the link to a gateway: see `protocol/link.ts`. */
export class GatewayLink implements CallLink {
  readonly #options: GatewayLinkOptions
  readonly #writer: CallFrameWriter
  readonly #reader: CallFrameReader
  readonly #calls = new Map<number, LinkedCall>()
  readonly #connections = new Map<number, LinkedConnection>()
  /** The credit that has yet to be sent, by account. */
  readonly #owed = new Map<number, number>()
  /** The calls that wait until the gateway has read more. Undefined while it keeps up. */
  #blocked: LinkedCall[] | undefined
  #pausedQueue: WorkQueue | undefined
  /** The credit account of the next frame, and how much credit that frame uses. */
  #account = 0
  #weight = 0
  #isClosed = false

  constructor(options: GatewayLinkOptions) {
    this.#options = options
    this.#reader = new CallFrameReader(LINK_FRAME_BYTES_MAX, this.#onFrame)
    const soon = (flush: () => void): void =>
      options.clock.soon(() => {
        this.#sendCredit()
        flush()
      })
    this.#writer = new CallFrameWriter({ soon }, (bytes) => {
      if (this.#isClosed || options.write(bytes)) return
      this.#blocked ??= []
      // Pause reads, or their pages would pile up in the link and delay the replies to renewals.
      this.#pausedQueue ??= options.server()?.queues.reads
      this.#pausedQueue?.setPaused(true)
    })
  }

  receive(piece: Buffer): void {
    if (!this.#isClosed) this.#reader.read(piece)
  }

  sendControl(message: unknown): void {
    this.#writer.add(FRAME.control, 0, Buffer.from(JSON.stringify(message)))
  }

  onDrained(): void {
    const blocked = this.#blocked ?? []
    this.#pausedQueue?.setPaused(false)
    this.#blocked = this.#pausedQueue = undefined
    for (const call of blocked) call.continueIfWanted()
  }

  /**
   * Call this when the gateway has ended. Its calls are cancelled in steps, because there may be a hundred
   * thousand.
   */
  close(): void {
    this.#isClosed = true
    this.#pausedQueue?.setPaused(false)
    new WorkQueue(this.#options.clock).addEach(this, this.#calls.values(), (call) => call.cancel())
  }

  send(type: number, call: number, payload: Uint8Array): void {
    this.#writer.add(type, call, payload)
  }

  blocks(call: LinkedCall): boolean {
    this.#blocked?.push(call)
    return this.#blocked !== undefined
  }

  remove({ number, connection }: LinkedCall): void {
    this.#calls.delete(number)
    if (--connection.calls === 0) this.#connections.delete(connection.number)
  }

  readonly #onFrame = (type: number, number: number, payload: Buffer): void => {
    if (type === FRAME.charge) {
      this.#account = number
      this.#weight = decodeWeight(payload)
    } else if (type === FRAME.message || type === FRAME.open) this.#onCharged(type, number, payload)
    else if (type === FRAME.control) this.#options.onControl(JSON.parse(payload.toString()))
    else if (type === FRAME.end) this.#inTurn('keeps', this.#calls.get(number), (call) => call.cancel())
    else this.#calls.get(number)?.setPaused(type === FRAME.pause)
  }

  #onCharged(type: number, number: number, payload: Buffer): void {
    const charge = this.#chargeOf(this.#account, this.#weight)
    const purpose = purposeOfAccount(this.#account)
    if (type === FRAME.message)
      return this.#inTurn(
        purpose,
        this.#calls.get(number),
        (call) => call.receiver?.receive(payload, charge),
        charge,
      )
    const start = decodeStart(payload)
    const id = connectionOfAccount(this.#account)
    const connection = this.#connections.get(id) ?? new LinkedConnection(id, start[0])
    if (connection.calls++ === 0) this.#connections.set(id, connection)
    const call = new LinkedCall(this, number, connection, charge)
    this.#calls.set(number, call)
    this.#inTurn(purpose, call, () => this.#serve(call, start), charge)
  }

  #serve(call: LinkedCall, start: LinkedStart): void {
    const server = this.#options.server()
    if (server === undefined) call.end(LOADING)
    else server.open(call, start)
  }

  /** Runs `action` in a queued step of the call's connection, unless the call is over by then. */
  #inTurn(
    purpose: CallPurpose,
    call: LinkedCall | undefined,
    action: (call: LinkedCall) => void,
    charge?: Charge,
  ): void {
    const step = (): false => {
      if (call?.isOpen) action(call)
      charge?.release()
      return false
    }
    const queue = this.#options.server()?.queues[purpose]
    if (call === undefined || queue === undefined) step()
    else queue.add(call.connection, step)
  }

  #chargeOf(account: number, weight: number): Charge {
    return new Charge(() => {
      const owed = (this.#owed.get(account) ?? 0) + weight
      this.#owed.set(account, owed)
      if (owed >= URGENT_CREDIT && this.#writer.bufferedBytes === 0) this.#sendCredit()
    })
  }

  #sendCredit(): void {
    for (const [account, weight] of this.#owed) this.#writer.add(FRAME.credit, account, encodeWeight(weight))
    this.#owed.clear()
  }
}
