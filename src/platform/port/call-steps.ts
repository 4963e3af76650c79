import { Fifo } from '../../collections/fifo.js'

/** What gRPC and HTTP/2 do right after a step, such as ending a stream, takes some 100 µs. */
export const STEPS_PER_ACTION = 4
/** What the service does right after a step that starts a call, or reads its next messages, takes up to a millisecond. */
export const STEPS_PER_READING = 64
/** A service decodes a request right after the step that delivers it. This many bytes of invalid UTF-8 take about 10 µs. */
export const REQUEST_BYTES_PER_STEP = 1_024

/**
 * The actions of a call that wait for their turn. The queue of the port refers only to this, so it does not keep a closed
 * call in memory, with a request that no longer counts.
 */
export class CallSteps {
  #actions: Fifo<() => void> | undefined = new Fifo()

  push(action: () => void): void {
    this.#actions?.push(action)
  }

  /** Runs the oldest action. Returns false if the call is closed. */
  runNext(): boolean {
    const action = this.#actions?.shift()
    action?.()
    return action !== undefined
  }

  /** No action runs any more. */
  close(): void {
    this.#actions = undefined
  }
}
