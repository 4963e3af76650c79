/**
 * What clients may cost the core of this node. The limits of the ports are in `src/gateway/limits.ts`, and those that all
 * nodes apply alike in `src/machine/commands/limits.ts`.
 */
export const API_LIMITS = {
  /** Frames of streams that are received and not processed. Beyond this, the connection is not read. */
  connectionHeldBytesMax: 16 * 1024 * 1024,
  /** The same for all connections. Beyond this, those with more than `streamBufferBytesMin` are not read. */
  nodeHeldBytesMax: 64 * 1024 * 1024,
  /** Requests of unary calls in progress, encoded. */
  requestBytesMax: 32 * 1024 * 1024,
  /** Replies that wait to be sent on one stream. Beyond this, its requests are not processed. */
  streamBufferBytesMax: 8 * 1024 * 1024,
  /** The same for all streams of a node. */
  nodeBufferBytesMax: 32 * 1024 * 1024,
  /** Beyond `nodeBufferBytesMax`, this replaces the limit of a stream. */
  streamBufferBytesMin: 64 * 1024,
  /** Replaces the minimum beyond twice `nodeBufferBytesMax`, because the minimums of thousands of streams add up. */
  streamBufferBytesIfOverflowing: 2 * 1024,
  /** Requests of one stream that have no reply yet. */
  requestsPerStreamMax: 262_144,
  /** Beyond this part of its streams, a node opens no sessions. The rest is for those that move here from another node. */
  openingStreamsShare: 3 / 4,
  /** Calls of `SetAccessPolicy` in progress on one node: a decoded request takes fifty times its size in memory. */
  policyCallsMax: 2,
  /** Backups in progress of one node: each keeps what is replaced meanwhile on disk. */
  backupsMax: 4,
  /** Between the starts of two backups: each forces a checkpoint. */
  backupIntervalMsMin: 100,
  /** How fast a client must read a backup, and how far it may fall behind that. */
  backupBytesPerSecondMin: 256 * 1024,
  backupLagMsMax: 30_000,
  /** One page of a listing, encoded. To convert it to JSON takes up to some 15 ms. */
  pageBytesMax: 256 * 1024,
} as const

/** The heap that a stream takes, and the part of the heap that all of them may take. */
const STREAM_BYTES = 3 * 1024
const STREAMS_SHARE = 1 / 4
const STREAMS_MIN = 4_096

/** How many `Attach` streams a node with this much heap serves. */
export function streamsMaxOf(heapLimitBytes: number): number {
  return Math.max(STREAMS_MIN, Math.floor((heapLimitBytes * STREAMS_SHARE) / STREAM_BYTES))
}
