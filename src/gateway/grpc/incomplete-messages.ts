import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'

export const MEASURE_MS = 50
/**
 * Allowances for the bytes that belong to no message: headers, pings and window updates. Pings and window
 * updates answer the node's writes, so their allowance grows with the bytes written.
 */
const OVERHEAD = { bytesPerMessage: 256, bytesPerWrittenByte: 2, bytesPerMeasurement: 4 * 1024 } as const

/**
 * Estimates the bytes of incomplete messages, which grpc-js buffers without limiting or revealing their
 * total. It charges the connection for the bytes read but not delivered.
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

  /** Pass 1 when a call starts expecting messages, and -1 when it stops. */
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
