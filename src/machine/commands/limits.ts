/**
 * The limits of everything that can grow in the state machine. The service checks what a request alone can
 * exceed, and the machine checks what depends on its state.
 *
 * Each number is listed under the feature level that introduced it. That includes the work budgets and their
 * weights, which decide in which entry a claim is granted, and so its token. Nodes of different versions
 * apply the same log, so a released number never changes. A later level adds a new key instead: see `Rules`.
 */
const LEVEL_1 = {
  /** Sizes of names, labels and data are measured in UTF-8. */
  nameBytesMax: 512,
  labelBytesMax: 256,
  dataBytesMax: 16 * 1024,
  /**
   * The memory for the data of all claims, and at feature level 1 also of stored results: see `heapBytesOf`.
   */
  dataHeapBytesMax: 64 * 1024 * 1024,
  namesPerClaimMax: 64,
  priorityMax: 255,
  /** The most permits that a semaphore can have. */
  capacityMax: 65_536,
  permitsPerClaimMax: 1_024,
  /** The stored reply for a grant of more permits than this is dropped when its claim ends. */
  permitsRememberedMax: 16,
  /** With a shorter TTL, a session would expire during an ordinary pause of its process. */
  ttlMsMin: 100,
  ttlMsMax: 24 * 60 * 60 * 1000,
  waitMsMax: 24 * 60 * 60 * 1000,
  /** The longest duration of a cooldown, a suspension or a stored result. */
  nameAttributeMsMax: 31 * 24 * 60 * 60 * 1000,
  /**
   * The limit on all cooldowns, suspensions and capacities together. At feature level 1, stored results count
   * too.
   */
  nameAttributesMax: 1_000_000,
  /** Below feature level 5, a search for a deadlock gives up after looking at this many claims. */
  deadlockSearchMax: 1_000,
  /**
   * The searches of one log entry may look at this many claims in total, which takes about 5 ms. After that,
   * each search gets only its minimum.
   */
  deadlockLooksPerEntryMax: 20_000,
  deadlockSearchMin: 50,
  /** The longest deadlock cycle that is found below feature level 5. */
  deadlockDepthMax: 200,
  /**
   * A reentrant acquire does not search for the owner's claim if both the name and the owner have more held
   * claims than this.
   */
  reentrantSearchMax: 1_000,
  /** A reentrant acquire may look at this many claims even if the search budget of its entry is spent. */
  reentrantSearchMin: 4,
  /** A session remembers this many claims that it lost by force, in case its client is disconnected. */
  lossesPerSessionMax: 64,
  /**
   * The size of each work budget of a log entry: see `Backlog` and `Budget`. With its replies and notices,
   * one unit takes up to 20 µs in code that V8 has not optimised yet.
   */
  workMax: 500,
  /** The most evictions that can be in progress at once. */
  evictionsMax: 1_024,
  interventionsMax: 256,
  /** A session can have 65,536 waiting acquires, and still have a slot for a release. */
  slotsPerSessionMax: 65_536 + 1,
  /** The limits on claims count both held and waiting claims. */
  claimsPerSessionMax: 131_072,
  claimsPerNameMax: 131_072,
  claimsMax: 2_000_000,
  sessionsMax: 1_000_000,
  rolesMax: 1_000,
  usersMax: 2_000,
  accessTokensMax: 2_000,
  rulesPerRoleMax: 256,
  /** The most roles that one user or one credential can have. */
  rolesPerUserMax: 16,
  /**
   * The limit on the roles of all users together, which every node checks and copies in one turn of the event
   * loop.
   */
  userRolesMax: 8_000,
  /** The size limit of the whole access policy, as JSON in UTF-8. */
  policyBytesMax: 192 * 1024,
  membersMax: 64,
  nodeIdMax: 65_535,
  addressBytesMax: 300,
  /**
   * Only slots numbered below this store the message of a refusal. With a message in every slot, a session
   * could take 100 MiB.
   */
  slotsWithMessagesMax: 1_024,
  /** When a session's client reconnects, the permissions of this many claims are rechecked at once. */
  recheckedAtOnceMax: 100,

  // The weights of the kinds of work. Fractions of a unit are sixteenths, so sums are exact.
  /** Taking this many permits is one unit of work. */
  permitsPerWork: 16,
  /** Finding that a claim on this many names cannot be granted yet is one unit of work. */
  examinedPerWork: 4,
  /** A name costs one more unit of work per this many characters, because they are hashed and compared. */
  charactersPerWork: 64,
  /** Removing this many slots is one unit of work. */
  slotsPerWork: 8,
  /** The work of a claim is multiplied by this if the claim may leave a cooldown. */
  cooldownWorkFactor: 2,
  /**
   * The work of looking up one role of a client. A cache hit costs as much as a miss, because every node must
   * spend the same amount.
   */
  roleLookupWork: 1 / 4,
  /** The work of checking one name against one role. */
  roleCheckWork: 1 / 16,
  /** The work of looking at the first waiter of a short name after a change of the access policy. */
  recheckWork: 1 / 16,
  /** The work of skipping a claim in the grant queue that no longer waits. */
  skippingWork: 1 / 16,
  /** A search spends one unit of its budget per this many names of a claim that it looks at. */
  namesPerLook: 4,
  /** Each kind of work in the backlog gets at least this fraction of `workMax`. */
  workShareMin: 1 / 4,
} as const

const LEVEL_2 = {
  /** The memory for stored results, unless an operator sets another quota. */
  resultQuotaBytesDefault: 64 * 1024 * 1024,
  resultQuotaBytesMax: 4 * 1024 * 1024 * 1024,
  /**
   * Each result counts as at least this size, which also limits the number of results. Each claim for `once`
   * work reserves this much.
   */
  resultBytesMin: 64,
  /**
   * The searches for leftovers may look at this many claims per log entry. After that, each search gets only
   * `sweepLooksMin`.
   */
  sweepLooksPerEntryMax: 20_000,
  sweepLooksMin: 64,
  /** A wait limit is extended by this much at a time while its claim waits only for the backlog. */
  waitExtensionMs: 10,
} as const

const LEVEL_3 = {
  /** The most sessions that one command renews. */
  renewalsMax: 1_000,
  swapKeysMax: 128,
  swapValueBytesMax: 64 * 1024,
  /** The size limit of the string that distinguishes the queue keys of one name. */
  queueKeyBytesMax: 64,
  /** A lease id is a 64-bit integer in decimal. */
  leaseIdBytesMax: 20,
  /** The longest TTL of a lease. Below feature level 4, it also applies to keys. */
  keyTtlMsMax: 31 * 24 * 60 * 60 * 1000,
  /** An adapter session ends this long after its last request. */
  adapterTtlMs: 10_000,
  /**
   * The limit on adapter sessions. They are exempt from `sessionsMax` and quotas, because Redis and etcd
   * clients need them to release keys.
   */
  adapterSessionsMax: 16_384,
  /** A swap treats a name with more claims than this as taken, even if all of them have ended. */
  leftoversOfFreeNameMax: 64,
} as const

const LEVEL_4 = {
  candidateNamesMax: 128,
  /** The longest TTL of a key without a lease is 100,000 years. Its deadline is still a safe integer. */
  longKeyTtlMsMax: 100_000 * 365.25 * 24 * 60 * 60 * 1000,
} as const

const LEVEL_5 = {
  /**
   * A search for a deadlock may look at this many claims and names in its first round. The budget grows by
   * `cycleLooksFactor` per round, up to `cycleLooksMax`.
   */
  cycleLooksMin: 64,
  cycleLooksFactor: 8,
  cycleLooksMax: 262_144,
  /** A deadlock search spends this fraction of a unit on a claim that leads to no other queue. */
  passingLooks: 1 / 8,
  /** Once `Deadlocks.debt` reaches this, searches get only their first round. */
  cycleDebtMax: 262_144,
  /** The work that is charged for a deadlock search that is postponed after its first round. */
  postponedSearchWork: 16,
  /** A stored reply to `acquireAny` with more grants than this is dropped when all its claims have ended. */
  grantsRememberedMax: 3,
  /**
   * Operator sessions are exempt from all other limits and quotas, so that an operator can relieve a full
   * cluster.
   */
  operatorSessionsMax: 1_024,
  operatorTtlMs: 10_000,
  /** The limit on revoked certificate keys and names. Removed nodes do not count. */
  revocationsMax: 1_000,
} as const

const LEVEL_7 = {
  descriptionBytesMax: 512,
} as const

const LEVEL_8 = {
  schedulesMax: 100_000,
  timesPerScheduleMax: 8,
  cronBytesMax: 256,
  timeZoneBytesMax: 64,
  /** A schedule keeps a history of this many runs. */
  runsKeptMax: 20,
  runMessageLengthMax: 200,
  /** How long a scheduled run stays reserved for the host that has received `askAgain`. */
  reservationMs: 2_000,
  /** The most sessions in one `setDeadlines` command. */
  deadlinesMax: 2_000,
  /** A run that has not begun this long after its time is skipped. */
  runLateMsMax: 60 * 60 * 1000,
  /** A schedule is overdue if a run has not begun this long after it was due. */
  overdueAfterMs: 60 * 1000,
  /** The wall clock counts as set back if the last due time is this far ahead of it. */
  dueAheadMsMax: 2_000,
  /** A schedule is kept for at least this long without a host or a run. */
  scheduleKeptMsMin: 31 * 24 * 60 * 60 * 1000,
  advancedSchedulesMax: 128,
  stepsPerScheduleMax: 8,
  /**
   * A user with more than this share of the result quota must leave `sparedShare` of it to the other users.
   */
  largeUserShare: 1 / 2,
  sparedShare: 1 / 10,
  /** The most keys in one `forgetResults` command. A long key counts as several: see `workOfName`. */
  forgottenKeysMax: 256,
} as const

const LEVEL_9 = {
  /** A run is late if it becomes pending more than this long after it was due. */
  punctualMsMax: 1_000,
} as const

export const LIMITS_BY_LEVEL = {
  1: LEVEL_1,
  2: LEVEL_2,
  3: LEVEL_3,
  4: LEVEL_4,
  5: LEVEL_5,
  6: {},
  7: LEVEL_7,
  8: LEVEL_8,
  9: LEVEL_9,
} as const

/** The limits of views. Views are not replicated, so these limits may change in any release. */
const OF_VIEWS = {
  pageMax: 1_000,
  /** One page of a listing skips at most this many sessions that are over. */
  sessionsSkippedMax: 5_000,
  /** One step of a listing skips at most this many ranges of hidden names. A long name counts as several. */
  namesSkippedMax: 500,
  /** One step of a search for the keys with a prefix looks at no more than this many records. */
  recordsSkippedMax: 5_000,
  /** A view shows at most this many claims per list, but always the full count. */
  claimsShownMax: 100,
} as const

export const LIMITS = {
  ...LEVEL_1,
  ...LEVEL_2,
  ...LEVEL_3,
  ...LEVEL_4,
  ...LEVEL_5,
  ...LEVEL_7,
  ...LEVEL_8,
  ...LEVEL_9,
  ...OF_VIEWS,
} as const
