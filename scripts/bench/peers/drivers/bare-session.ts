import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2'
import { randomKey } from '../../../../src/platform/random.js'
import {
  AcquireRequest,
  AttachResponse,
  LockkeeperService,
  type NumberedRequest,
} from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'

export const TTL_MS = 10_000

const { path, requestSerialize } = LockkeeperService.attach
const HEADERS = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
const HEAD_BYTES = 5
const PLAIN_CLAIM = AcquireRequest.decode(new Uint8Array())
const CLOSE = frameOf({
  slot: 0,
  seq: 0,
  operation: { $case: 'closeSession', value: { session: undefined } },
})

/**
 * The cheapest client of the public protocol: an Attach stream on plain HTTP/2, with one request at a time and no
 * retries. A request rejects if it is refused, or if the stream ends.
 */
export class BareSession {
  readonly #stream: ClientHttp2Stream
  #received: Buffer = Buffer.alloc(0)
  #pending: { resolve(): void; reject(error: Error): void } | undefined

  private constructor(connection: ClientHttp2Session) {
    let reason = 'the stream has ended'
    const onHeaders = ({ 'grpc-message': message }: IncomingHttpHeaders): void => {
      if (message !== undefined) reason = decodeURI(String(message))
    }
    this.#stream = connection
      .request(HEADERS)
      .on('data', (bytes: Buffer) => this.#receive(bytes))
      .on('response', onHeaders)
      .on('trailers', onHeaders)
      .on('error', (error) => this.#pending?.reject(error))
      .on('end', () => this.#stream.end())
      .on('close', () => this.#pending?.reject(new Error(reason)))
  }

  /** Opens a session, and acquires a lock. */
  static async holding(connection: ClientHttp2Session, name: string): Promise<BareSession> {
    const session = new BareSession(connection)
    const hello = { session: { id: 0, key: randomKey() }, ttlMs: TTL_MS, label: 'bench', clusterId: '' }
    await session.#send(whole(requestSerialize({ hello, requests: [] })))
    const value = { ...PLAIN_CLAIM, names: [name] }
    await session.#send(frameOf({ slot: 1, seq: 1, operation: { $case: 'acquire', value } }))
    return session
  }

  close(): Promise<void> {
    return this.#send(CLOSE)
  }

  #send(frame: Buffer): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject }
      this.#stream.write(frame, (error) => error && reject(error))
    })
  }

  #receive(bytes: Buffer): void {
    this.#received = this.#received.length === 0 ? bytes : Buffer.concat([this.#received, bytes])
    while (this.#received.length >= HEAD_BYTES) {
      const end = HEAD_BYTES + this.#received.readUInt32BE(1)
      if (this.#received.length < end) return
      const { welcome, replies } = AttachResponse.decode(this.#received.subarray(HEAD_BYTES, end))
      this.#received = this.#received.subarray(end)
      const result = replies[0]?.result
      if (welcome === undefined && result === undefined) continue
      if (result?.$case === 'refusal') this.#pending?.reject(new Error(result.value.message))
      else this.#pending?.resolve()
      this.#pending = undefined
    }
  }
}

/** A message as gRPC frames it. */
function whole(message: Buffer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

function frameOf(request: NumberedRequest): Buffer {
  return whole(requestSerialize({ hello: undefined, requests: [request] }))
}
