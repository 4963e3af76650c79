import type { ServerHttp2Stream } from 'node:http2'
import { status } from '@grpc/grpc-js'
import type { GrpcStatus } from './metered-call.js'

/**
 * Limits the open streams of clients without a certificate that need no other credential either, such as health
 * watches. They may stay open forever, and count towards the calls of the port.
 */
export class AnonymousStreams {
  readonly #max: number
  #count = 0

  constructor(max: number) {
    this.#max = max
  }

  /** Counts the stream until it is closed; or returns why it must be refused. */
  add(stream: ServerHttp2Stream): GrpcStatus | undefined {
    if (this.#count >= this.#max) return this.#refusal()
    this.#count++
    stream.once('close', () => this.#count--)
    return undefined
  }

  /** After this status, clients with a `healthCheckConfig` do without health checks. After others, they avoid the node. */
  #refusal(): GrpcStatus {
    const details = `clients without a certificate have ${this.#max} streams open on this node; use a certificate`
    return { code: status.UNIMPLEMENTED, details }
  }
}
