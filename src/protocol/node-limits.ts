/**
 * What clients may cost one node, in its gateway and its core: see docs/reference/limits.md. The limits that all nodes
 * apply alike are in `src/machine/commands/limits.ts`. Those with a `totalBytes` are shared as `BytePool` describes.
 */
import assert from 'node:assert/strict'
import { MESSAGE_BYTES_MAX } from './request-limits.js'

const KIB = 1024
const MIB = 1024 * KIB

export const NODE_LIMITS = {
  /** A request weighs its encoded length and this much more. An acquire of 40 bytes weighs 552. */
  requestOverheadBytes: 512,
  /**
   * The weight of the requests that the core has neither answered nor queued. One connection alone can have 3,800 small
   * acquires in progress, which keeps the log busy, and each of 2,000 connections can have four. `keeps` is the reserve.
   */
  credit: {
    takes: { totalBytes: 4 * MIB, shareBytesMin: 2 * KIB, shareBytesMax: 2 * MIB },
    keeps: { totalBytes: 2 * MIB, shareBytesMin: 2 * KIB, shareBytesMax: 1 * MIB },
  },
  /** A connection whose backlog is full is read until it has added this much that can't be refused: 500 small frames. */
  unrefusedBytesMax: 256 * KIB,

  /** Calls and streams of one connection. A TypeScript client puts at most 1,000 sessions on a native one. */
  grpcCallsMax: 512,
  nativeCallsMax: 4_096,
  /** Calls that keep may exceed those: a gRPC connection with 512 waiting acquires can still make 32 renewals. */
  spareCalls: 32,
  /**
   * The calls that fill one turn of the gateway's event loop. Before V8 has optimised it, a call of gRPC or etcd costs
   * up to 1 ms, and the others a fraction of that.
   */
  callsPerTurn: { grpc: 16, json: 64, native: 64, redis: 64 },
  /**
   * The parts of the gateway's `callsMax` at which a call is refused. If that is 2,000, a connection with 16 calls or more
   * gets `BUSY` from 1,500 on, and any other from 2,000 on. Renewals pass until 2,250 and 2,500.
   */
  callParts: { fewCalls: 16, takes: { many: 3 / 4, few: 1 }, keeps: { many: 9 / 8, few: 5 / 4 } },
  /** A gateway that is full at 2,000 calls accepts 250 further streams that renew etcd's leases. */
  spareStreamsPart: 1 / 8,
  /** With 256 connections on the admin port, 224 calls may wait. The others are for renewals, health checks and metrics. */
  adminWaitingPart: 7 / 8,
  /** A node with room for 20,000 streams opens no session beyond 15,000. The rest is for sessions that move here. */
  openingStreamsShare: 3 / 4,

  /** Replies and notices that wait in the core for the streams of a connection. 8 MiB are 65,536 small replies. */
  unread: { totalBytes: 32 * MIB, shareBytesMin: 16 * KIB, shareBytesMax: 8 * MIB },
  /** A stream ends if its client takes no frame for this long, while another one waits. */
  unreadMsMax: 10_000,
  /** While the gateway has this much to read, which is four pages, the core makes no further pages or frames of streams. */
  linkUnreadBytesMax: 1 * MIB,

  /** Calls of `SetAccessPolicy` in progress. A decoded request takes fifty times its size, so two may take 38 MiB. */
  policyCallsMax: 2,
  /** Backups in progress. Each keeps on disk what is replaced meanwhile. */
  backupsMax: 4,
  /** The time between the starts of two backups. Each forces a checkpoint. */
  backupIntervalMsMin: 100,
  /** How fast a client must read a backup, and how far it may fall behind: 15 MiB may take 90 s. */
  backupBytesPerSecondMin: 256 * KIB,
  backupLagMsMax: 30_000,
  /** One page of a listing, encoded. To convert it to JSON takes up to some 15 ms. */
  pageBytesMax: 256 * KIB,
  /** A stopping node keeps a connection for this long, to complete its requests and deliver their replies. */
  drainMs: 2_000,
} as const

/** The core restarts a gateway whose resident memory exceeds its ceiling, which stays within these bounds. */
export const CEILING_BYTES = { min: 192 * MIB, max: 1024 * MIB } as const
/** The resident memory of a gateway without calls, and what a call of gRPC adds, with its garbage. */
const IDLE_BYTES = 80 * MIB
const CALL_BYTES = 36 * KIB
const CALLS_MAX = 16_384

/**
 * Divides the memory of a gateway. Of a ceiling of 256 MiB, 80 are for the process itself, 32 for the buffers of clients,
 * 16 for those of the admin port, and 128 for 2,647 calls and their reserve.
 */
export function gatewayLimitsOf(ceilingBytes: number) {
  const { callParts, spareStreamsPart, credit, unrefusedBytesMax } = NODE_LIMITS
  // Buffers hold incomplete messages, the backlog, and responses that are not written.
  const connection = { bufferedBytesPerConnectionMax: 16 * MIB, writeMsMax: 30_000 }
  const bufferedBytesMax = Math.min(64 * MIB, Math.floor(ceilingBytes / 8))
  const clients = { ...connection, bufferedBytesMax, silentMsMax: 20_000, idleMsMax: 5 * 60_000 }
  const admin = {
    ...connection,
    bufferedBytesMax: Math.floor(bufferedBytesMax / 2),
    silentMsMax: 10_000,
    idleMsMax: 30_000,
  }
  // The backlog is the requests that wait for credit or use it. 7 MiB hold the 65,536 acquires of a session in large frames.
  const backlog = { totalBytes: (bufferedBytesMax * 2) / 3, shareBytesMin: 4 * KIB, shareBytesMax: 7 * MIB }
  const bytesForCalls = ceilingBytes - IDLE_BYTES - clients.bufferedBytesMax - admin.bufferedBytesMax
  const bytesPerCall = CALL_BYTES * (callParts.keeps.few + spareStreamsPart)
  const callsMax = Math.min(CALLS_MAX, Math.floor(bytesForCalls / bytesPerCall))

  assert(
    callsMax * callParts.takes.many >= 2 * NODE_LIMITS.grpcCallsMax,
    'two gRPC connections can use all their calls',
  )
  assert(
    backlog.totalBytes >= 2 * (credit.takes.totalBytes + credit.keeps.totalBytes),
    'requests wait before they are refused',
  )
  assert(backlog.shareBytesMin > credit.takes.shareBytesMin, 'they do so on a full node, too')
  assert(
    backlog.shareBytesMax + unrefusedBytesMax + 2 * MESSAGE_BYTES_MAX.attach <=
      connection.bufferedBytesPerConnectionMax,
    'a connection is paused before it is closed, even with a frame beyond its backlog and another on its way',
  )
  return { clients, admin, backlog, callsMax }
}

/** This average over all protocols sets the default number of connections. `CONNECTION_MEMORY` weighs the open ones by their protocol. */
const CONNECTION_BYTES = { plain: 48 * KIB, tls: 88 * KIB } as const
const CONNECTIONS = { min: 2_048, max: 16_384 } as const

/** The connections that a gateway accepts by default. A hundred instances of Redisson open from 2,500 to 6,500. */
export function connectionsMaxOf(ceilingBytes: number, hasTls: boolean): number {
  const fitting = Math.floor((ceilingBytes - CEILING_BYTES.min) / CONNECTION_BYTES[hasTls ? 'tls' : 'plain'])
  return Math.max(CONNECTIONS.min, Math.min(CONNECTIONS.max, fitting))
}

/** When connections fill the memory of a gateway: see `ConnectionMemory`. */
export const CONNECTION_MEMORY = {
  /** The weight of a connection is about the resident memory that it takes with one session. */
  protocolBytes: { native: 16 * KIB, redis: 16 * KIB, grpc: 72 * KIB },
  tlsBytes: 48 * KIB,
  /** Above this part of the ceiling, the memory is full. The rest is for the open connections, which grow for a minute, and for their work. */
  fullPart: 29 / 32,
  /** On a full gateway, one address may keep this part of the weight of all connections. It exceeds a half, so that two addresses never evict each other in turn. */
  addressPart: 0.55,
  /** Other addresses may exceed the limit by this weight before a connection is closed. That is eight of the heaviest kind. */
  excessBytesMax: 960 * KIB,
  /** TLS handshakes at a time that a full gateway completes only to give its reason. */
  spareHandshakes: 16,
  /** The next ones come this much later. Otherwise the garbage of refused clients that keep trying would reach the ceiling. */
  spareMs: 10_000,
} as const

/**
 * Connections that weigh less than `min` together are not what fills a gateway. More than `max` fit only if they are lighter than their
 * weights, so the resident memory must show that each time.
 */
export function grantedBytesOf(ceilingBytes: number): { readonly min: number; readonly max: number } {
  return { min: (ceilingBytes - IDLE_BYTES) / 2, max: ceilingBytes * CONNECTION_MEMORY.fullPart - IDLE_BYTES }
}

export type GatewayLimits = ReturnType<typeof gatewayLimitsOf>

/** The heap that a stream takes, and the part of the heap that all of them may take. */
const STREAM_BYTES = 3 * KIB
const STREAMS_SHARE = 1 / 4
const STREAMS_MIN = 4_096

/** How many `Attach` streams a node with this much heap serves: 65,536 with 768 MiB. */
export function streamsMaxOf(heapLimitBytes: number): number {
  return Math.max(STREAMS_MIN, Math.floor((heapLimitBytes * STREAMS_SHARE) / STREAM_BYTES))
}
