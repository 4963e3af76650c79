/** Everything that a Redis client can make grow, and how far. docs/use/redis.md lists those that users can reach. */
export const REDIS_LIMITS = {
  /** One command as it is sent, or all that are queued after MULTI. */
  commandBytesMax: 64 * 1024,
  argumentsMax: 1_024,
  replyBytesMax: 64 * 1024,
  /** Commands of one connection without a reply. Further ones stay in its socket. */
  pipelinedMax: 512,
  pipelinedBytesMax: 256 * 1024,
  /** How long one connection may compute before the others get a turn. */
  sliceMs: 5,
  /** Reads and swaps for one command, whose keys may change in between. */
  attemptsMax: 16,
  /** Keys whose state a connection remembers, so that releasing them needs no read. */
  rememberedKeysMax: 1_024,
  rememberedValueBytesMax: 128,
  databasesMax: 65_536,
  /** Each channel of a lock also counts as a call of the gateway. Those of Sentinel do not, and need no credential. */
  channelsMax: 8_192,
  failoverChannelsMax: 32,
  patternBytesMax: 512,
  /** The names that one SCAN examines. This many fit into a reply. */
  pageNamesMax: 100,
  /** The pages that one KEYS examines. */
  keysPagesMax: 100,
  /** The cursors of SCAN that a node remembers. */
  cursorsMax: 8_192,
  scriptBytesMax: 16 * 1024,
  /** The source of all scripts that a node remembers. */
  cachedScriptBytesMax: 512 * 1024,
  /** A step is an operation, or 64 bytes of a string. So this limits both the time and the memory of a script. */
  scriptStepsMax: 50_000,
  scriptStringBytesMax: 16 * 1024,
  /** Blocks and expressions inside each other. */
  scriptNestingMax: 64,
  /** Calls inside each other, and tables inside each other in a result. */
  scriptDepthMax: 24,
} as const
