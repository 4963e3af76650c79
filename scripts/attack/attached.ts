import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import { randomKey } from '../../src/platform/random.js'
import {
  AcquireRequest,
  AttachRequest,
  AttachResponse,
  type NumberedRequest,
  type SessionCredentials,
} from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { whole } from './raw-http2.js'

const ATTACH = '/lockkeeper.v1.Lockkeeper/Attach'
const TTL_MS = 60_000
const REQUESTS_PER_FRAME = 2_000
const UNTIL_MS_MAX = 60_000
const HEAD_BYTES = 5
export const GRPC_HEADERS = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' }
/** So that a loop of calls over a closed connection does not spin. */
const CLOSED_PAUSE_MS = 100

export function http2To(address: string): ClientHttp2Session {
  return connect(`http://${address}`, { settings: { initialWindowSize: 2 ** 24 } }).on(
    'error',
    () => undefined,
  )
}

/** Resolves when the call has ended, however it did. `body`: see `whole`. */
export function callOver(
  client: ClientHttp2Session,
  path: string,
  body: Buffer,
  timeoutMs?: number,
): Promise<unknown> {
  if (client.closed || client.destroyed) return sleep(CLOSED_PAUSE_MS)
  const timeout = timeoutMs === undefined ? {} : { 'grpc-timeout': `${timeoutMs}m` }
  const stream = client.request({ ...GRPC_HEADERS, ':path': path, ...timeout })
  return new Promise((resolve) => stream.on('error', resolve).on('close', resolve).resume().end(body))
}

/** An Attach stream that ignores all limits: it sends as much and as fast as it can. */
export class AttackStream {
  readonly stream: ClientHttp2Stream
  /** The number of replies. */
  answered = 0
  /** The token of the newest grant in each slot. */
  readonly tokens = new Map<number, number>()
  isEnded = false
  /** Set with the welcome. */
  session: SessionCredentials | undefined
  #received: Buffer = Buffer.alloc(0)

  private constructor(client: ClientHttp2Session, session: SessionCredentials) {
    this.stream = client.request({ ...GRPC_HEADERS, ':path': ATTACH })
    this.stream
      .on('error', () => undefined)
      .on('close', () => {
        this.isEnded = true
      })
    this.stream.on('data', (bytes: Buffer) => this.#take(bytes))
    const hello = { session, ttlMs: TTL_MS, label: 'attacker', clusterId: '' }
    this.#put({ hello, requests: [] })
  }

  /** With a new session by default. */
  static async open(
    client: ClientHttp2Session,
    session = { id: 0, key: randomKey() },
  ): Promise<AttackStream> {
    const attached = new AttackStream(client, session)
    await attached.until(() => attached.session !== undefined)
    return attached
  }

  send(requests: readonly NumberedRequest[]): void {
    for (let k = 0; k < requests.length; k += REQUESTS_PER_FRAME)
      this.#put({ hello: undefined, requests: requests.slice(k, k + REQUESTS_PER_FRAME) })
  }

  /** Sends these bytes as a frame. */
  async sendFrame(bytes: Buffer): Promise<void> {
    if (this.stream.destroyed) return
    await Promise.race([new Promise((resolve) => this.stream.write(whole(bytes), resolve)), sleep(500)])
  }

  /** Resolves when this is true, or the stream has ended, or after a minute. */
  async until(isSo: () => boolean): Promise<void> {
    const endMs = performance.now() + UNTIL_MS_MAX
    while (!isSo() && !this.isEnded && performance.now() < endMs) await sleep(5)
  }

  async close(): Promise<void> {
    if (this.isEnded) return
    const closed = once(this.stream, 'close')
    this.stream.close()
    await closed
  }

  #put(frame: AttachRequest): void {
    if (!this.stream.destroyed) this.stream.write(whole(Buffer.from(AttachRequest.encode(frame).finish())))
  }

  #take(bytes: Buffer): void {
    let left = this.#received.length === 0 ? bytes : Buffer.concat([this.#received, bytes])
    while (left.length >= HEAD_BYTES && left.length >= HEAD_BYTES + left.readUInt32BE(1)) {
      const end = HEAD_BYTES + left.readUInt32BE(1)
      this.#hear(AttachResponse.decode(left.subarray(HEAD_BYTES, end)))
      left = left.subarray(end)
    }
    this.#received = left
  }

  #hear({ welcome, replies }: AttachResponse): void {
    this.session ??= welcome?.session
    for (const { slot, result } of replies) {
      this.answered++
      if (result?.$case === 'acquire') this.tokens.set(slot, result.value.token)
    }
  }
}

export const RENEWAL: NumberedRequest = {
  slot: 0,
  seq: 0,
  operation: { $case: 'keepAlive', value: { session: undefined } },
}

export function acquire(
  slot: number,
  seq: number,
  names: string[],
  more: Partial<AcquireRequest> = {},
): NumberedRequest {
  const plain = AcquireRequest.decode(new Uint8Array())
  return { slot, seq, operation: { $case: 'acquire', value: { ...plain, names, ...more } } }
}

export function cancel(slot: number, seq: number): NumberedRequest {
  return { slot, seq, operation: { $case: 'cancel', value: { session: undefined, slot: 0, seq: 0 } } }
}

export function update(slot: number, seq: number, token: number, data: string): NumberedRequest {
  const value = { session: undefined, slot: 0, seq: 0, token, data }
  return { slot, seq, operation: { $case: 'update', value } }
}
