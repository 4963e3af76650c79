import * as etcd from '../../../src/gateway/etcd/wire/etcd.js'
import { callOver, remembered, type WireMethod } from './contract-client.js'
import { GrpcWire } from './grpc.js'
import { ATTACKER_TTL_MS, type CallLimits, type WaitingClient } from './lock-client.js'

interface EtcdCodec<Message> {
  decode(bytes: Uint8Array): Message
  encode(message: Message): { finish(): Uint8Array }
}

const GRANT = method('etcdserverpb.Lease/LeaseGrant', etcd.EtcdGrantRequest, etcd.EtcdLeaseResponse)
const LOCK = method('v3lockpb.Lock/Lock', etcd.EtcdContendRequest, etcd.EtcdLockResponse)
const CAMPAIGN = method('v3electionpb.Election/Campaign', etcd.EtcdContendRequest, etcd.EtcdCampaignResponse)
const LEADER = method('v3electionpb.Election/Leader', etcd.EtcdLeaderRequest, etcd.EtcdLeaderResponse)
const OBSERVE = { ...LEADER, path: '/v3electionpb.Election/Observe', responseStream: true }

/** A client of etcd's Lock and Election services. */
export class EtcdLockClient implements WaitingClient {
  readonly #wire: GrpcWire
  readonly #lease = remembered(() => callOver(this.#wire, GRANT, { ttl: `${ATTACKER_TTL_MS / 1_000}` }))

  constructor(address: string) {
    this.#wire = new GrpcWire(address)
  }

  async take(name: string, data = ''): Promise<unknown> {
    const { id: lease } = await this.#lease()
    return await callOver(this.#wire, CAMPAIGN, { name: Buffer.from(name), lease, value: Buffer.from(data) })
  }

  /** A lease waits for a name only once, so the node makes one for each call. */
  wait(name: string, limits?: CallLimits): Promise<unknown> {
    return callOver(this.#wire, LOCK, { name: Buffer.from(name) }, limits)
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
