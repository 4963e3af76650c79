/**
 * The limits on a Redis client's use of memory and time. docs/use/redis.md lists those that users can hit.
 */
export const REDIS_LIMITS = {
  /** The size of one command, or of all commands queued after MULTI. */
  commandBytesMax: 64 * 1024,
  argumentsMax: 1_024,
  replyBytesMax: 64 * 1024,
  /** The unanswered commands per connection. Further commands stay in the socket. */
  pipelinedMax: 512,
  pipelinedBytesMax: 256 * 1024,
  /** How long one connection may compute before the others get a turn. */
  sliceMs: 5,
  /** The attempts for one command whose keys keep changing. */
  attemptsMax: 16,
  /** The keys whose state a connection remembers, so that releasing them needs no read. */
  rememberedKeysMax: 1_024,
  rememberedValueBytesMax: 128,
  databasesMax: 65_536,
  /** The channels per connection. Sentinel's failover channels need no credential, and have a lower limit. */
  channelsMax: 8_192,
  failoverChannelsMax: 32,
  patternBytesMax: 512,
  /** The names that one SCAN examines. This many always fit into a reply. */
  pageNamesMax: 100,
  keysPagesMax: 100,
  cursorsMax: 8_192,
  scriptBytesMax: 16 * 1024,
  /** The total source size of a node's cached scripts. */
  cachedScriptBytesMax: 512 * 1024,
  /**
   * A step is an operation, or 64 bytes of a string. So this limits both the time and the memory of a script.
   */
  scriptStepsMax: 50_000,
  scriptStringBytesMax: 16 * 1024,
  /** The nesting depth of blocks and expressions. */
  scriptNestingMax: 64,
  /** The nesting depth of calls, and of tables in a result. */
  scriptDepthMax: 24,
} as const
