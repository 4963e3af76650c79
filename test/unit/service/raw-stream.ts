import type { ClientDuplexStream, StatusObject } from '@grpc/grpc-js'
import { status } from '@grpc/grpc-js'
import type { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import {
  type AttachRequest,
  type AttachResponse,
  type ClientHello,
  LockkeeperService,
  type NumberedReply,
  RefusalCode,
  type SessionCredentials,
  type Welcome,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation } from '../../../src/protocol/operations.js'
import { type Ending, refusalCode, until } from './one-node.js'
import { operation } from './plain.js'

const { path, requestSerialize, responseDeserialize } = LockkeeperService.attach

export function helloOf(session: SessionCredentials, more: Partial<ClientHello> = {}): AttachRequest {
  const hello = { session, ttlMs: 30_000, label: '', clusterId: '', ...more }
  return { hello, requests: [] }
}

/** `waitMs` 0: as long as the session is open. */
export function acquire(name: string, waitMs = 0): Operation {
  return operation('acquire', { names: [name], waitMs })
}

export function acquireNow(name: string): Operation {
  return operation('acquire', { names: [name], ifAvailable: true })
}

export const CANCEL = operation('cancel')
export const KEEP_ALIVE = operation('keepAlive')
export const CLOSE = operation('closeSession')

export function release(token: number): Operation {
  return operation('release', { token })
}

let nextKey = 1_000

/** A key that no other session of this test process has. */
export function newKey(): number {
  return ++nextKey
}

/** An Attach stream, frame by frame, down to its bytes. */
export class RawStream {
  readonly frames: AttachResponse[] = []
  ending: Ending | undefined
  readonly #stream: ClientDuplexStream<Buffer, AttachResponse>

  constructor(client: LockkeeperClient) {
    this.#stream = client.makeBidiStreamRequest(path, (raw: Buffer) => raw, responseDeserialize)
    this.#stream.on('data', (frame: AttachResponse) => this.frames.push(frame))
    this.#stream.on('error', () => undefined)
    this.#stream.on('status', ({ code, details, metadata }: StatusObject) => {
      this.ending = { status: status[code]!, code: refusalCode(metadata), message: details }
    })
  }

  /** Resolves with a welcomed stream; by default with a new session. */
  static async attach(
    client: LockkeeperClient,
    session: SessionCredentials = { id: 0, key: newKey() },
    hello: Partial<ClientHello> = {},
  ): Promise<RawStream> {
    const stream = new RawStream(client)
    stream.send(helloOf(session, hello))
    await stream.welcome()
    return stream
  }

  send(frame: AttachRequest): void {
    this.sendRaw(requestSerialize(frame))
  }

  sendRaw(bytes: Buffer): void {
    this.#stream.write(bytes)
  }

  ask(slot: number, seq: number, operation: Operation | undefined): void {
    this.send({ hello: undefined, requests: [{ slot, seq, operation }] })
  }

  /** Sends a request, and resolves with the first later reply that has these numbers. */
  async answerTo(slot: number, seq: number, operation: Operation | undefined): Promise<string> {
    const before = this.answers(slot, seq).length
    this.ask(slot, seq, operation)
    await until(() => this.answers(slot, seq).length > before || this.ending !== undefined)
    return this.answers(slot, seq)[before] ?? `ended: ${this.ending?.code}`
  }

  /** The replies with these numbers: 'granted 7', 'refused TIMEOUT', 'released', … */
  answers(slot: number, seq: number): string[] {
    const all = this.frames.flatMap(({ replies }) => replies)
    return all.filter((reply) => reply.slot === slot && reply.seq === seq).map(inWords)
  }

  async answered(slot: number, seq: number, words: string): Promise<void> {
    await until(() => this.answers(slot, seq).includes(words))
  }

  async welcome(): Promise<Welcome> {
    await until(() => this.frames.length > 0 || this.ending !== undefined)
    const welcome = this.frames[0]?.welcome
    if (welcome === undefined) throw new Error(`no welcome: ${JSON.stringify(this.ending)}`)
    return welcome
  }

  get session(): SessionCredentials {
    return this.frames[0]!.welcome!.session!
  }

  async end(): Promise<Ending> {
    await until(() => this.ending !== undefined)
    return this.ending!
  }

  /** Stops reading until `resume`. */
  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  /** Sends no more frames, but still receives them. */
  halfClose(): void {
    this.#stream.end()
  }

  close(): void {
    this.#stream.cancel()
  }
}

function inWords({ result }: NumberedReply): string {
  switch (result?.$case) {
    case 'acquire':
      return result.value.storedResult === undefined ? `granted ${result.value.token}` : 'stored result'
    case 'refusal':
      return `refused ${RefusalCode[result.value.code]}`
    case 'release':
      return 'released'
    case 'cancel':
      return 'cancelled'
    case 'keepAlive':
      return 'renewed'
    case 'closeSession':
      return 'closed'
    default:
      return 'done'
  }
}

export function tokenOf(answer: string): number {
  const token = /^granted (\d+)$/.exec(answer)?.[1]
  if (token === undefined) throw new Error(`not granted: ${answer}`)
  return Number(token)
}
