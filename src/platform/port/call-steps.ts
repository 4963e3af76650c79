import type { ServerHttp2Stream } from 'node:http2'
import { Fifo } from '../fifo.js'

/** What gRPC and the service do with the first message of a piece takes up to a millisecond. */
const STEPS_PER_PIECE = 64
/** These may be several messages, for each of which gRPC creates objects. */
const UNREAD_BYTES_PER_STEP = 32
/** What gRPC and HTTP/2 do right after other steps, such as ending a stream, takes some 100 µs. */
export const STEPS_PER_ACTION = 4

/** What a step that starts to read a stream counts as: the data that has arrived is handled right after it. */
export function stepsToRead({ readableLength }: Pick<ServerHttp2Stream, 'readableLength'>): number {
  return Math.max(STEPS_PER_PIECE, readableLength / UNREAD_BYTES_PER_STEP)
}

/**
 * The actions of a call that wait for their turn. The queue of the port refers only to this, so it does not keep a closed
 * call in memory, with a request that no longer counts.
 */
export class CallSteps {
  #open: { readonly stream: ServerHttp2Stream; readonly actions: Fifo<() => void> } | undefined

  constructor(stream: ServerHttp2Stream) {
    this.#open = { stream, actions: new Fifo() }
  }

  push(action: () => void): void {
    this.#open?.actions.push(action)
  }

  /** Runs the oldest action, and returns how many more steps it counts as. */
  runNext(): number {
    if (this.#open === undefined) return 0
    const { stream, actions } = this.#open
    const isRead = (): boolean => stream.readableFlowing === true
    const wasRead = isRead()
    actions.shift()!()
    return !wasRead && isRead() ? stepsToRead(stream) : STEPS_PER_ACTION
  }

  /** No action runs any more. */
  close(): void {
    this.#open = undefined
  }
}
