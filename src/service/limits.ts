/** What clients may cost this node. Limits that all nodes apply alike are in `src/machine/commands/limits.ts`. */
export const API_LIMITS = {
  /** One gRPC message, encoded: a frame of an Attach stream. */
  frameBytesMax: 4 * 1024 * 1024,
  /**
   * Received frames of one stream, and as much again of replies to be sent. Beyond this, nothing is read from the
   * stream.
   */
  streamBufferBytesMax: 8 * 1024 * 1024,
  /** The same for all streams of a node. Half of `bufferedBytesMax`, at which connections are closed. */
  nodeBufferBytesMax: 32 * 1024 * 1024,
  /** Beyond `nodeBufferBytesMax`, streams with more than this are not read from. */
  streamBufferBytesMin: 64 * 1024,
  /** Replaces the minimum beyond twice `nodeBufferBytesMax`, because the minimums of thousands of streams add up. */
  streamBufferBytesIfOverflowing: 2 * 1024,
  /** Requests of one stream that have no reply yet. */
  requestsPerStreamMax: 262_144,
  /** Streams of one node; all calls in progress, with its streams; and those of one connection. */
  streamsMax: 16_384,
  callsMax: 16_384,
  callsPerConnectionMax: 512,
  /** One request of a unary call, encoded: more than any that makes sense, so that a refusal can say what does not. */
  unaryRequestBytesMax: 96 * 1024,
  /** An access policy, encoded: twice as much as the machine accepts. */
  policyBytesMax: 384 * 1024,
  /**
   * Received bytes that are not processed yet, requests of calls in progress, and replies that are not sent yet: of all
   * clients, and of one connection.
   */
  bufferedBytesMax: 64 * 1024 * 1024,
  bufferedBytesPerConnectionMax: 16 * 1024 * 1024,
  /** Of all connections of a node, those from one address. */
  connectionsPerAddressPart: 3 / 4,
  /** From the opening of a connection to its first call. */
  silentMsMax: 20_000,
  /** For a connection without calls. */
  idleMsMax: 5 * 60_000,
  /** From the first byte of a message to its last. */
  messageMsMax: 20_000,
  /** For a client that does not read its replies. */
  untakenMsMax: 30_000,
  /** Between pings, and until a ping is acknowledged. This finds clients whose packets are lost silently. */
  pingMs: 10_000,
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
