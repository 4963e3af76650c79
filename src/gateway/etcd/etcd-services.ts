/** Serves etcd's API on the gRPC server of the client port. */
import type { Server, sendUnaryData, UntypedHandleCall } from '@grpc/grpc-js'
import type { LineLogger } from '../../platform/log/logger.js'
import { STATUS } from '../../protocol/refusal.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'
import type { ConnectionOfCall } from '../grpc/contract-service.js'
import { alarms, authenticate, memberList, status } from './cluster-calls.js'
import type { ConnectedCore } from './connected-core.js'
import { campaign, leader, observe, proclaim, resign } from './election-service.js'
import { ETCD_ERRORS, EtcdError, lockkeeperError, notServed } from './etcd-error.js'
import { grantLease, renewLease, revokeLease, timeToLive } from './leases.js'
import { lock, unlock } from './lock-service.js'
import { type EtcdGrpcCall, ServedCall, type SizedRequest } from './served-call.js'
import { deleteRange, put, range, txn } from './txn.js'
import { WatchStream } from './watch-stream.js'
import * as wire from './wire/etcd.js'

/** The limit on concurrent renewals in one stream. */
const RENEWALS_MAX = 128
/**
 * The size limit for a streamed request, enough for both ends of a range. It is low because gRPC buffers 16
 * requests of a paused stream, outside our memory accounting.
 */
const STREAMED_BYTES_MAX = 2 * 1024
const MALFORMED = lockkeeperError(
  STATUS.INVALID_ARGUMENT,
  'the request can’t be decoded, or has a revision or a version beyond 2^53',
)

interface WireMessage<Message> {
  decode(bytes: Uint8Array): Message
  encode(message: Message): { finish(): Uint8Array }
}

interface EtcdMethod {
  readonly kind: 'unary' | 'serverStream' | 'bidi'
  readonly decode: (bytes: Buffer) => unknown
  /** `request` is undefined for 'bidi' methods, and `reply` for all but 'unary' ones. */
  readonly serve: (call: ServedCall, request: never, reply: sendUnaryData<Buffer>) => void
}

const SERVED: Readonly<Record<string, EtcdMethod>> = {
  'etcdserverpb.KV/Range': unary(wire.EtcdRangeRequest, wire.EtcdRangeResponse, range),
  'etcdserverpb.KV/Put': unary(wire.EtcdPutRequest, wire.EtcdPutResponse, put),
  'etcdserverpb.KV/DeleteRange': unary(wire.EtcdDeleteRequest, wire.EtcdDeleteResponse, deleteRange),
  'etcdserverpb.KV/Txn': unary(wire.EtcdTxnRequest, wire.EtcdTxnResponse, (core, request) =>
    txn(core, request),
  ),
  'etcdserverpb.Watch/Watch': {
    kind: 'bidi',
    decode: decoder(wire.EtcdWatchRequest, STREAMED_BYTES_MAX),
    serve: serveWatches,
  },
  'etcdserverpb.Lease/LeaseGrant': unary(wire.EtcdGrantRequest, wire.EtcdLeaseResponse, grantLease),
  'etcdserverpb.Lease/LeaseRevoke': unary(wire.EtcdLeaseRequest, wire.EtcdHeaderResponse, revokeLease),
  'etcdserverpb.Lease/LeaseKeepAlive': {
    kind: 'bidi',
    decode: decoder(wire.EtcdLeaseRequest, STREAMED_BYTES_MAX),
    serve: serveRenewals,
  },
  'etcdserverpb.Lease/LeaseTimeToLive': unary(wire.EtcdLeaseRequest, wire.EtcdTimeToLiveResponse, timeToLive),
  'etcdserverpb.Auth/Authenticate': unary(
    wire.EtcdAuthenticateRequest,
    wire.EtcdAuthenticateResponse,
    authenticate,
  ),
  'etcdserverpb.Cluster/MemberList': unary(wire.EtcdEmpty, wire.EtcdMemberListResponse, memberList),
  'etcdserverpb.Maintenance/Status': unary(wire.EtcdEmpty, wire.EtcdStatusResponse, status),
  'etcdserverpb.Maintenance/Alarm': unary(wire.EtcdAlarmRequest, wire.EtcdHeaderResponse, alarms),
  'v3lockpb.Lock/Lock': unary(wire.EtcdContendRequest, wire.EtcdLockResponse, (core, request, call) =>
    core.outlastClient((lasting) => lock(lasting, request, call.signal)),
  ),
  'v3lockpb.Lock/Unlock': unary(wire.EtcdUnlockRequest, wire.EtcdHeaderResponse, unlock),
  'v3electionpb.Election/Campaign': unary(
    wire.EtcdContendRequest,
    wire.EtcdCampaignResponse,
    (core, request, call) => core.outlastClient((lasting) => campaign(lasting, request, call.signal)),
  ),
  'v3electionpb.Election/Proclaim': unary(wire.EtcdProclaimRequest, wire.EtcdHeaderResponse, proclaim),
  'v3electionpb.Election/Resign': unary(wire.EtcdProclaimRequest, wire.EtcdHeaderResponse, resign),
  'v3electionpb.Election/Leader': unary(wire.EtcdLeaderRequest, wire.EtcdLeaderResponse, leader),
  'v3electionpb.Election/Observe': {
    kind: 'serverStream',
    decode: decoder(wire.EtcdLeaderRequest),
    serve: serveObserver,
  },
}

/**
 * etcd's remaining calls, by service. They are registered so that their refusal can say what this server is.
 */
const REFUSED = {
  KV: 'Compact',
  Lease: 'LeaseLeases',
  Cluster: 'MemberAdd MemberRemove MemberUpdate MemberPromote',
  Maintenance: 'Defragment Hash HashKV Snapshot MoveLeader Downgrade',
  Auth: `AuthEnable AuthDisable AuthStatus UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole
    UserRevokeRole RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission`,
}

export function addEtcdServices(server: Server, connectionOf: ConnectionOfCall, logger: LineLogger): void {
  const refused = Object.entries(REFUSED).flatMap(([service, names]) =>
    names
      .split(/\s+/)
      .map((name): [string, EtcdMethod] => [`etcdserverpb.${service}/${name}`, refusing(name)]),
  )
  for (const [path, { kind, decode, serve }] of [...Object.entries(SERVED), ...refused]) {
    const handle = (
      call: EtcdGrpcCall & { request?: SizedRequest<unknown> },
      reply: sendUnaryData<Buffer>,
    ): void => {
      const connection = connectionOf(call)
      if (connection === undefined || call.cancelled) return
      serve(new ServedCall(connection, call, kind === 'bidi', logger), call.request?.decoded as never, reply)
    }
    const sized = (bytes: Buffer): SizedRequest<unknown> => ({ length: bytes.length, decoded: decode(bytes) })
    server.register(`/${path}`, handle as UntypedHandleCall as never, (bytes: Buffer) => bytes, sized, kind)
  }
}

function unary<Request, Response>(
  requestType: WireMessage<Request>,
  responseType: WireMessage<Response>,
  perform: (core: ConnectedCore, request: Request, call: ServedCall) => Promise<Response>,
): EtcdMethod {
  const encode = encoder(responseType)
  const serve = async (call: ServedCall, request: Request | EtcdError, reply: sendUnaryData<Buffer>) => {
    let response: Buffer
    try {
      if (request instanceof EtcdError) throw request
      response = encode(await perform(call.core, request, call))
    } catch (error) {
      return reply(call.statusOf(error))
    }
    call.hold(response.length)
    call.onEnd()
    reply(null, response)
  }
  return { kind: 'unary', decode: decoder(requestType), serve }
}

function refusing(name: string): EtcdMethod {
  return unary(wire.EtcdEmpty, wire.EtcdEmpty, () => Promise.reject(notServed(name)))
}

/** As in etcd, watches continue after the client half-closes. The stream then ends with its last watch. */
function serveWatches(call: ServedCall): void {
  const responses = call.responses(encoder(wire.EtcdWatchResponse))
  const watches = new WatchStream(call.core, responses)
  call.signal.addEventListener('abort', () => watches.close())
  const handle = (request: wire.EtcdWatchRequest): Promise<void> => watches.handle(request)
  call.read({ concurrency: 1, areRenewals: false, handle, untilDone: () => watches.untilEmpty() }, responses)
}

function serveRenewals(call: ServedCall): void {
  const responses = call.responses(encoder(wire.EtcdLeaseResponse))
  const renew = async (request: wire.EtcdLeaseRequest): Promise<void> =>
    responses.send(await renewLease(call.core, request))
  call.read({ concurrency: RENEWALS_MAX, areRenewals: true, handle: renew }, responses)
}

function serveObserver(call: ServedCall, request: wire.EtcdLeaderRequest | EtcdError): void {
  const responses = call.responses(encoder(wire.EtcdLeaderResponse))
  if (request instanceof EtcdError) responses.fail(request)
  else observe(call.core, request, responses, call.signal).catch(responses.fail)
}

/**
 * The decoder returns errors instead of throwing them, because gRPC would report INTERNAL, which clients
 * retry.
 */
function decoder<Request>(
  type: WireMessage<Request>,
  bytesMax: number = MESSAGE_BYTES_MAX.other,
): (bytes: Buffer) => Request | EtcdError {
  return (bytes) => {
    if (bytes.length > bytesMax) return ETCD_ERRORS.tooLarge
    try {
      return type.decode(bytes)
    } catch {
      return MALFORMED
    }
  }
}

function encoder<Response>(type: WireMessage<Response>): (response: Response) => Buffer {
  return (response) => {
    const bytes = type.encode(response).finish()
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }
}
