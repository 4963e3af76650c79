import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'

/** How often each connection is measured. */
export const MEASURE_MS = 50
/**
 * A connection also reads bytes that belong to no message, and the estimate subtracts them. Each message has headers. Pings and window updates
 * answer what the node writes, so their allowance follows the written bytes, and time alone does not lower the estimate.
 */
const OVERHEAD = { bytesPerMessage: 256, bytesPerWrittenByte: 2, bytesPerMeasurement: 4 * 1024 } as const

/**
 * grpc-js buffers a message until it is complete, and neither limits nor reveals the sum of those buffers. This estimates
 * it as the bytes that a connection has read and not delivered, and counts it in the buffers of the connection.
 */
export class IncompleteMessages {
  readonly #accepted: AcceptedConnection
  #expectingCalls = 0
  #explainedBytes = 0
  #writtenBytes = 0
  #bytes = 0

  constructor(accepted: AcceptedConnection) {
    this.#accepted = accepted
  }

  /** A call begins to expect messages, with 1, or expects no more, with -1. */
  expect(calls: 1 | -1): void {
    this.#expectingCalls += calls
  }

  onDelivered(bytes: number): void {
    this.#explainedBytes += bytes + OVERHEAD.bytesPerMessage
  }

  measure(): void {
    const { bytesRead, bytesWritten = 0 } = this.#accepted.socket
    const controlBytes = Math.max(0, bytesWritten - this.#writtenBytes) * OVERHEAD.bytesPerWrittenByte
    this.#writtenBytes = bytesWritten
    const unexplained =
      bytesRead - this.#explainedBytes - Math.min(controlBytes, OVERHEAD.bytesPerMeasurement)
    const bytes = Math.max(0, Math.min(unexplained, this.#expectingCalls * MESSAGE_BYTES_MAX.attach))
    this.#explainedBytes = bytesRead - bytes
    this.#accepted.heldBytes += bytes - this.#bytes
    this.#bytes = bytes
  }
}
