/**
 * The limits on what clients may cost one node: see docs/reference/limits.md. Cluster-wide limits are in
 * `src/machine/commands/limits.ts`. A limit with `totalBytes` is shared among connections by a `BytePool`.
 */
import assert from 'node:assert/strict'
import { MESSAGE_BYTES_MAX } from './request-limits.js'

const KIB = 1024
const MIB = 1024 * KIB

export const NODE_LIMITS = {
  /** A request's weight is its encoded length plus this overhead. */
  requestOverheadBytes: 512,
  /**
   * Limits the total weight of requests that the core has neither answered nor queued. `takes` fits 3,800
   * small acquires from one connection, or four each from 2,000. `keeps` is reserved for renewals and
   * releases.
   */
  credit: {
    takes: { totalBytes: 4 * MIB, shareBytesMin: 2 * KIB, shareBytesMax: 2 * MIB },
    keeps: { totalBytes: 2 * MIB, shareBytesMin: 2 * KIB, shareBytesMax: 1 * MIB },
  },
  /**
   * A connection with a full backlog of requests is paused once it has sent this many more bytes that cannot
   * be refused, such as renewals.
   */
  unrefusedBytesMax: 256 * KIB,

  /**
   * The most calls and streams per connection. A TypeScript client puts at most 1,000 sessions on a native
   * connection.
   */
  grpcCallsMax: 512,
  nativeCallsMax: 4_096,
  /** Renewals and releases may exceed the per-connection limit by this many calls. */
  spareCalls: 32,
  /**
   * How many calls of each protocol the gateway starts per turn of its event loop. gRPC and etcd calls are
   * the slowest, at up to 1 ms before V8 has optimized the code.
   */
  callsPerTurn: { grpc: 16, json: 64, native: 64, redis: 64 },
  /**
   * The fractions of the gateway's `callsMax` at which calls of each `CallPurpose` get `BUSY`. `many` applies
   * to connections with at least `fewCalls` calls in progress, and `few` to the rest.
   */
  callParts: { fewCalls: 16, takes: { many: 3 / 4, few: 1 }, keeps: { many: 9 / 8, few: 5 / 4 } },
  /**
   * A gateway at its call limit still accepts this fraction of `callsMax` as extra streams for renewing etcd
   * leases.
   */
  spareStreamsPart: 1 / 8,
  /**
   * The fraction of the admin port's connections that may have a waiting call. The rest is kept for renewals,
   * health checks and metrics.
   */
  adminWaitingPart: 7 / 8,
  /**
   * New sessions may use only this share of a node's streams. The rest is kept for sessions that move from
   * other nodes.
   */
  openingStreamsShare: 3 / 4,

  /** Limits the replies and notices that the core buffers for clients. 8 MiB holds 65,536 small replies. */
  unread: { totalBytes: 32 * MIB, shareBytesMin: 16 * KIB, shareBytesMax: 8 * MIB },
  /** A stream is ended if its client reads nothing for this long while frames are waiting. */
  unreadMsMax: 10_000,
  /** The core stops producing pages and stream frames while this much is waiting for the gateway to read. */
  linkUnreadBytesMax: 1 * MIB,

  /** The most concurrent `SetAccessPolicy` calls. Each may take 19 MiB once decoded. */
  policyCallsMax: 2,
  /** The most concurrent backups. Each pins old data on disk while it runs. */
  backupsMax: 4,
  /** The minimum time between the starts of two backups, because each forces a checkpoint. */
  backupIntervalMsMin: 100,
  /** The minimum rate at which a client must read a backup, and how far it may fall behind that rate. */
  backupBytesPerSecondMin: 256 * KIB,
  backupLagMsMax: 30_000,
  /** The maximum encoded size of one page of a listing. Converting it to JSON takes up to about 15 ms. */
  pageBytesMax: 256 * KIB,
  /** A stopping node keeps a connection for this long, to complete its requests and deliver their replies. */
  drainMs: 2_000,
} as const

/**
 * The bounds of a gateway's memory ceiling. The core restarts a gateway whose resident memory exceeds the
 * ceiling.
 */
export const CEILING_BYTES = { min: 192 * MIB, max: 1024 * MIB } as const
/** The resident memory of an idle gateway, and the extra memory per gRPC call, including garbage. */
const IDLE_BYTES = 80 * MIB
const CALL_BYTES = 36 * KIB
const CALLS_MAX = 16_384

/**
 * Divides a gateway's memory ceiling. For example, 256 MiB gives 80 to the process itself, 32 to client
 * buffers, 16 to admin buffers, and 128 to calls.
 */
export function gatewayLimitsOf(ceilingBytes: number) {
  const { callParts, spareStreamsPart, credit, unrefusedBytesMax } = NODE_LIMITS
  const connection = { bufferedBytesPerConnectionMax: 16 * MIB, writeMsMax: 30_000 }
  const bufferedBytesMax = Math.min(64 * MIB, Math.floor(ceilingBytes / 8))
  const clients = { ...connection, bufferedBytesMax, silentMsMax: 20_000, idleMsMax: 5 * 60_000 }
  const admin = {
    ...connection,
    bufferedBytesMax: Math.floor(bufferedBytesMax / 2),
    silentMsMax: 10_000,
    idleMsMax: 30_000,
  }
  // Limits the backlog: the requests that the core has neither answered nor queued, including those not yet
  // sent to it. 7 MiB holds one session's maximum of 65,536 acquires.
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

/** The average memory per connection over all protocols. It determines the default connection limit. */
const CONNECTION_BYTES = { plain: 48 * KIB, tls: 88 * KIB } as const
const CONNECTIONS = { min: 2_048, max: 16_384 } as const

/**
 * Returns the default connection limit. For scale, 100 Redisson instances open 2,500 to 6,500 connections.
 */
export function connectionsMaxOf(ceilingBytes: number, hasTls: boolean): number {
  const fitting = Math.floor((ceilingBytes - CEILING_BYTES.min) / CONNECTION_BYTES[hasTls ? 'tls' : 'plain'])
  return Math.max(CONNECTIONS.min, Math.min(CONNECTIONS.max, fitting))
}

/** The settings with which `ConnectionMemory` keeps connections from exhausting a gateway's memory. */
export const CONNECTION_MEMORY = {
  /** A connection's weight: an estimate of its resident memory with one session. */
  protocolBytes: { native: 16 * KIB, redis: 16 * KIB, grpc: 72 * KIB },
  tlsBytes: 48 * KIB,
  /**
   * Memory counts as full above this fraction of the ceiling. The rest is headroom for the open connections
   * and their work.
   */
  fullPart: 29 / 32,
  /**
   * When memory is full, a client address with more than this fraction of the total connection weight must
   * make room for others. It exceeds one half, so that two addresses never keep evicting each other.
   */
  addressPart: 0.55,
  /**
   * When memory is full, other addresses may add connections of this weight (eight gRPC connections with TLS)
   * before an address above `addressPart` loses one.
   */
  excessBytesMax: 960 * KIB,
  /**
   * When memory is full, the gateway still runs this many TLS handshakes at a time, so that it can tell those
   * clients why they are refused.
   */
  spareHandshakes: 16,
  /**
   * The handshake of a refused client still counts toward `spareHandshakes` for this long, because its memory
   * is freed late.
   */
  spareMs: 10_000,
} as const

/**
 * Returns the range of the total connection weight that is admitted regardless of resident memory. That
 * allowance starts at `min`, and follows the peak weight up to `max`.
 */
export function grantedBytesOf(ceilingBytes: number): { readonly min: number; readonly max: number } {
  return { min: (ceilingBytes - IDLE_BYTES) / 2, max: ceilingBytes * CONNECTION_MEMORY.fullPart - IDLE_BYTES }
}

export type GatewayLimits = ReturnType<typeof gatewayLimitsOf>

/** The heap used per stream, and the share of the heap that all streams may use. */
const STREAM_BYTES = 3 * KIB
const STREAMS_SHARE = 1 / 4
const STREAMS_MIN = 4_096

/** How many `Attach` streams a node with this much heap serves: 65,536 with 768 MiB. */
export function streamsMaxOf(heapLimitBytes: number): number {
  return Math.max(STREAMS_MIN, Math.floor((heapLimitBytes * STREAMS_SHARE) / STREAM_BYTES))
}
