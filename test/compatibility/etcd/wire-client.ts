import {
  Client,
  type ClientDuplexStream,
  credentials,
  Metadata,
  type ServiceError,
  status,
} from '@grpc/grpc-js'
import * as wire from '../../../src/gateway/etcd/wire/etcd.js'
import { eventually } from '../../support/harness/eventually.js'

const WAIT_MS = 30_000
const NOTHING = Buffer.alloc(0)

interface MessageType<Message> {
  decode(bytes: Uint8Array): Message
  encode(message: Message): { finish(): Uint8Array }
}

/** A message with these fields, and defaults in the others. Texts stand for bytes. */
export function message<Message extends object>(type: MessageType<Message>, fields: object): Message {
  const defaults = type.decode(NOTHING) as Record<string, unknown>
  const entries = Object.entries(fields).map(([name, value]) => [
    name,
    Buffer.isBuffer(defaults[name]) ? Buffer.from(value) : value,
  ])
  return { ...defaults, ...Object.fromEntries(entries) }
}

export function operation(kind: 'range' | 'put' | 'delete', fields: object): wire.EtcdOperation {
  const type = { range: wire.EtcdRangeRequest, put: wire.EtcdPutRequest, delete: wire.EtcdDeleteRequest }[
    kind
  ]
  return {
    request: { $case: kind, value: message(type as MessageType<object>, fields) },
  } as wire.EtcdOperation
}

/** The status and the text with which the call fails. */
export async function failureOf(call: Promise<unknown>): Promise<string> {
  return await call.then(
    () => 'OK',
    ({ code, details }: ServiceError) => `${status[code]} ${details}`,
  )
}

/** Makes the calls of etcd as they are on the wire, on a connection of its own. */
export class WireClient implements Disposable {
  readonly #client: Client
  readonly #metadata = new Metadata()

  constructor(address: string, token?: string) {
    this.#client = new Client(address, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 })
    if (token !== undefined) this.#metadata.set('token', token)
  }

  requireLeader(): this {
    this.#metadata.set('hasleader', 'true')
    return this
  }

  observe(name: string): AsyncIterator<wire.EtcdLeaderResponse> {
    const stream = this.#stream(
      'v3electionpb.Election/Observe',
      wire.EtcdLeaderRequest,
      wire.EtcdLeaderResponse,
    )
    return stream.end({ name: Buffer.from(name) })[Symbol.asyncIterator]()
  }

  raw<Response>(
    path: string,
    request: Uint8Array,
    type: MessageType<Response>,
    signal?: AbortSignal,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const call = this.#client.makeUnaryRequest(
        `/${path}`,
        (bytes: Uint8Array) => Buffer.from(bytes),
        type.decode,
        request,
        this.#metadata,
        (error, response) => (error ? reject(error) : resolve(response!)),
      )
      signal?.addEventListener('abort', () => call.cancel())
    })
  }

  call<Request extends object, Response>(
    path: string,
    [requestType, responseType]: readonly [MessageType<Request>, MessageType<Response>],
    fields: object,
    signal?: AbortSignal,
  ): Promise<Response> {
    return this.raw(path, requestType.encode(message(requestType, fields)).finish(), responseType, signal)
  }

  async grant(id = '0'): Promise<string> {
    return (
      await this.call('etcdserverpb.Lease/LeaseGrant', [wire.EtcdGrantRequest, wire.EtcdLeaseResponse], {
        id,
        ttl: '300',
      })
    ).id
  }

  range(fields: object): Promise<wire.EtcdRangeResponse> {
    return this.call('etcdserverpb.KV/Range', [wire.EtcdRangeRequest, wire.EtcdRangeResponse], fields)
  }

  txn(fields: object): Promise<wire.EtcdTxnResponse> {
    return this.call('etcdserverpb.KV/Txn', [wire.EtcdTxnRequest, wire.EtcdTxnResponse], fields)
  }

  /** Puts the key if it is absent, and then performs `more`. */
  create(key: string, lease: string, ...more: wire.EtcdOperation[]): Promise<wire.EtcdTxnResponse> {
    const compares = [message(wire.EtcdCompare, { key, target: wire.EtcdCompared.CREATE })]
    return this.txn({ compares, success: [operation('put', { key, lease }), ...more] })
  }

  async delete(key: string): Promise<number> {
    return (
      await this.call('etcdserverpb.KV/DeleteRange', [wire.EtcdDeleteRequest, wire.EtcdDeleteResponse], {
        key,
      })
    ).deleted
  }

  lock(name: string, lease: string, signal?: AbortSignal): Promise<wire.EtcdLockResponse> {
    return this.call(
      'v3lockpb.Lock/Lock',
      [wire.EtcdContendRequest, wire.EtcdLockResponse],
      { name, lease },
      signal,
    )
  }

  /** Resolves with the TTLs, in the order of the leases, when the server has ended the stream after the client. */
  async renew(...leases: string[]): Promise<number[]> {
    const stream = this.#stream(
      'etcdserverpb.Lease/LeaseKeepAlive',
      wire.EtcdLeaseRequest,
      wire.EtcdLeaseResponse,
    )
    for (const id of leases) stream.write({ id, keys: false })
    stream.end()
    const responses: wire.EtcdLeaseResponse[] = await stream.toArray()
    return leases.map(
      (lease) =>
        responses.splice(
          responses.findIndex(({ id }) => id === lease),
          1,
        )[0]!.ttl,
    )
  }

  /** `next` resolves with the next response, in words. */
  watches() {
    const stream = this.#stream('etcdserverpb.Watch/Watch', wire.EtcdWatchRequest, wire.EtcdWatchResponse)
    const heard: string[] = []
    stream.on('data', ({ watchId, created, canceled, cancelReason, events }: wire.EtcdWatchResponse) => {
      const changes = events.map(({ type, kv }) => `${wire.EtcdEventType[type]} ${kv!.key}`)
      heard.push(
        [watchId, created && 'created', canceled && 'canceled', cancelReason, ...changes]
          .filter(Boolean)
          .join(' '),
      )
    })
    stream.on('error', ({ code }: ServiceError) => heard.push(status[code]))
    stream.on('status', ({ code }) => code === status.OK && heard.push('OK'))
    return {
      halfClose: () => stream.end(),
      create: (fields: object) =>
        stream.write({ request: { $case: 'create', value: message(wire.EtcdWatchCreation, fields) } }),
      cancel: (watchId: string) => stream.write({ request: { $case: 'cancel', value: { watchId } } }),
      next: () => eventually('a response', WAIT_MS, () => heard.shift()),
      [Symbol.dispose]: () => stream.cancel(),
    }
  }

  [Symbol.dispose](): void {
    this.#client.close()
  }

  #stream<Request, Response>(
    path: string,
    requestType: MessageType<Request>,
    responseType: MessageType<Response>,
  ): ClientDuplexStream<Request, Response> {
    const encode = (request: Request): Buffer => Buffer.from(requestType.encode(request).finish())
    return this.#client.makeBidiStreamRequest(`/${path}`, encode, responseType.decode, this.#metadata)
  }
}
