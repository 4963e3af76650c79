import type { WorkQueue } from '../platform/work-queue.js'

/** gRPC copies and writes a response later in the turn: this much counts as one more step. */
const BYTES_PER_STEP = 16 * 1024

/** Charges the current step of the queue for writing the response, and returns the response. */
export function charged(queue: WorkQueue, response: Buffer): Buffer {
  queue.spend(response.length / BYTES_PER_STEP)
  return response
}

/**
 * Settles a unary call. To be called in a step of the queue, so that this measures what it costs to make and encode the
 * response. `make` returns it encoded, or throws a `RefusalError`.
 */
export function respond(
  queue: WorkQueue,
  make: () => Buffer,
  resolve: (response: Buffer) => void,
  reject: (error: unknown) => void,
): void {
  try {
    resolve(charged(queue, make()))
  } catch (error) {
    reject(error)
  }
}
