import * as etcd from '../../../src/gateway/etcd/wire/etcd.js'
import { callOver, remembered, type WireCall, type WireMethod } from './contract-client.js'
import type { Endpoint } from './endpoint.js'
import { GrpcWire } from './grpc.js'
import {
  type CallLimits,
  DISCONNECTED,
  type GrantedLock,
  NOT_HELD,
  type WaitingClient,
} from './lock-client.js'

interface EtcdCodec<Message> {
  decode(bytes: Uint8Array): Message
  encode(message: Message): { finish(): Uint8Array }
}

const GRANT = method('etcdserverpb.Lease/LeaseGrant', etcd.EtcdGrantRequest, etcd.EtcdLeaseResponse)
const LOCK = method('v3lockpb.Lock/Lock', etcd.EtcdContendRequest, etcd.EtcdLockResponse)
const UNLOCK = method('v3lockpb.Lock/Unlock', etcd.EtcdUnlockRequest, etcd.EtcdHeaderResponse)
const RENEW = {
  ...method('etcdserverpb.Lease/LeaseKeepAlive', etcd.EtcdLeaseRequest, etcd.EtcdLeaseResponse),
  requestStream: true,
  responseStream: true,
}
const CAMPAIGN = method('v3electionpb.Election/Campaign', etcd.EtcdContendRequest, etcd.EtcdCampaignResponse)
const LEADER = method('v3electionpb.Election/Leader', etcd.EtcdLeaderRequest, etcd.EtcdLeaderResponse)
const OBSERVE = { ...LEADER, path: '/v3electionpb.Election/Observe', responseStream: true }

/** A client of etcd's Lock and Election services. */
export class EtcdLockClient implements WaitingClient {
  readonly #wire: GrpcWire
  readonly #ttl: string
  readonly #lease = remembered(() => this.#grant())

  constructor(endpoint: Endpoint) {
    this.#wire = new GrpcWire(endpoint, endpoint.token ? { token: endpoint.token } : {})
    this.#ttl = `${endpoint.ttlMs / 1_000}`
  }

  async take(name: string, data = ''): Promise<GrantedLock> {
    const lease = await this.#lease()
    const request = { name: Buffer.from(name), lease, value: Buffer.from(data) }
    return this.#holding(lease, (await callOver(this.#wire, CAMPAIGN, request)).leader!.key)
  }

  /** A lease waits for a name only once, so each call has its own. */
  async wait(name: string, limits?: CallLimits): Promise<GrantedLock> {
    const lease = await this.#grant()
    return this.#holding(
      lease,
      (await callOver(this.#wire, LOCK, { name: Buffer.from(name), lease }, limits)).key,
    )
  }

  read(_prefix: string, names: readonly string[]): Promise<unknown> {
    return callOver(this.#wire, LEADER, { name: Buffer.from(names[0]!) })
  }

  watch(name: string, onResponse: () => void, limits?: CallLimits): Promise<unknown> {
    return callOver(this.#wire, OBSERVE, { name: Buffer.from(name) }, limits, onResponse)
  }

  close(): void {
    this.#wire.close()
  }

  async #grant(): Promise<string> {
    return (await callOver(this.#wire, GRANT, { ttl: this.#ttl })).id
  }

  /** As etcd's clients do, it renews on a stream that stays open. */
  #holding(id: string, key: Buffer): GrantedLock {
    const request = { id, keys: false }
    let stream: WireCall<etcd.EtcdLeaseRequest> | undefined
    let settle = (_failure: unknown): void => undefined
    const listener = {
      onResponse: ({ ttl }: etcd.EtcdLeaseResponse) => settle(ttl === 0 ? NOT_HELD : undefined),
      onEnd: (failure: unknown = DISCONNECTED) => {
        stream = undefined
        settle(failure)
      },
    }
    return {
      extend: () =>
        new Promise<void>((resolve, reject) => {
          settle = (failure) => (failure === undefined ? resolve() : reject(failure))
          if (stream === undefined) stream = this.#wire.open(RENEW, request, listener, undefined)
          else void stream.send!(request)
        }),
      release: () => callOver(this.#wire, UNLOCK, { key }),
    }
  }
}

function method<Request, Response>(
  path: string,
  request: EtcdCodec<Request>,
  response: EtcdCodec<Response>,
): WireMethod<Request, Response> {
  return {
    path: `/${path}`,
    requestStream: false,
    responseStream: false,
    requestSerialize: (message) => Buffer.from(request.encode(message).finish()),
    requestDeserialize: (bytes) => request.decode(bytes),
    responseDeserialize: (bytes) => response.decode(bytes),
  }
}
