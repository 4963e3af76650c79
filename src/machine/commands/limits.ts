/**
 * Everything that can grow in the state machine, and how far. Names end in their unit. The front end checks what a
 * request alone can exceed, the machine what depends on its state; both refuse with `LIMIT` and the number.
 *
 * Every number that decides the result of applying a log is here, under the feature level that introduced it: the work
 * budgets and their weights decide in which entry a claim is granted, and so its token. Nodes of different versions
 * apply the same log, so a released number never changes. A later level adds a key of its own, which the machine reads
 * only from that level on: see `Rules`.
 */
const LEVEL_1 = {
  /** Bytes of a name in UTF-8. */
  nameBytesMax: 512,
  /** Bytes of a label in UTF-8. */
  labelBytesMax: 256,
  /** Bytes of the data of a claim, or of a result, in UTF-8. */
  dataBytesMax: 16 * 1024,
  /** Bytes of memory for the data of all claims and results together: see `heapBytesOf`. */
  dataHeapBytesMax: 64 * 1024 * 1024,
  namesPerClaimMax: 64,
  priorityMax: 255,
  /** Permits of a semaphore, and of one claim on it. */
  capacityMax: 65_536,
  permitsPerClaimMax: 1_024,
  /** A grant of more permits is stored only until its claim ends. */
  permitsRememberedMax: 16,
  /** With a shorter TTL, a session would expire during an ordinary pause of its process. */
  ttlMsMin: 100,
  ttlMsMax: 24 * 60 * 60 * 1000,
  waitMsMax: 24 * 60 * 60 * 1000,
  /** The longest cooldown, suspension or storage of a result. */
  nameAttributeMsMax: 31 * 24 * 60 * 60 * 1000,
  /** Cooldowns, suspensions and stored results together. */
  nameAttributesMax: 1_000_000,
  /** A search for a deadlock looks at this many claims, and finds nothing beyond them. */
  deadlockSearchMax: 1_000,
  /** All searches of one log entry look at this many claims together, and then each looks only at the minimum. 20,000 take about 5 ms. */
  deadlockLooksPerEntryMax: 20_000,
  deadlockSearchMin: 50,
  /** The longest cycle that is found. */
  deadlockDepthMax: 200,
  /** A search for a claim to hold again compares this many. If both the name and the owner have more, it finds none. */
  reentrantSearchMax: 1_000,
  /** That search always looks at this many claims, however many the requests of its log entry have looked at. */
  reentrantSearchMin: 4,
  /** Claims lost by force that are remembered for a session that is disconnected. */
  lossesPerSessionMax: 64,
  /**
   * Each budget of a log entry allows this much work in addition to its commands: see `Backlog`. The unit is one name of a claim that is removed or
   * granted: see `Budget`. With its replies and notices, it takes up to 20 µs in code that V8 has not optimised yet.
   */
  workMax: 500,
  /** Names whose holders are being evicted, over several entries. */
  evictionsMax: 1_024,
  /** The machine keeps this many of the newest interventions for operators. */
  interventionsMax: 256,
  /** Slots are numbered from 0. With 65,536 acquires waiting, one slot is still free to release in. */
  slotsPerSessionMax: 65_536 + 1,
  /** This counts held and waiting claims together. */
  claimsPerSessionMax: 131_072,
  /** This counts held and waiting claims together. */
  claimsPerNameMax: 131_072,
  /** This counts the held and waiting claims of all sessions. */
  claimsMax: 2_000_000,
  sessionsMax: 1_000_000,
  /** The access policy has at most this many roles, and this many users and static tokens. */
  rolesMax: 1_000,
  usersMax: 2_000,
  accessTokensMax: 2_000,
  rulesPerRoleMax: 256,
  /** One user or one credential has at most this many roles. */
  rolesPerUserMax: 16,
  /** All users together have at most this many roles, because every node checks and copies them in one turn. */
  userRolesMax: 8_000,
  /** Bytes of the whole access policy, as JSON in UTF-8. */
  policyBytesMax: 192 * 1024,
  /** Nodes whose addresses are known. */
  membersMax: 64,
  /** Ids of nodes are from 1. */
  nodeIdMax: 65_535,
  /** Bytes of 'host:port'. */
  addressBytesMax: 300,
  /** This many slots of a session store their refusals with the messages. With a message in each slot, a session could take 100 MiB. */
  slotsWithMessagesMax: 1_024,
  /** When the client of a session connects again, the permissions of this many claims are checked. */
  recheckedAtOnceMax: 100,

  // The weights of work. Parts of a unit are sixteenths, which are exact.
  /** Taking this many permits is one unit of work. */
  permitsPerWork: 16,
  /** Finding that a claim on this many names can't be granted yet is one unit. */
  examinedPerWork: 4,
  /** A long name counts once more for each this many characters, which are hashed and compared. */
  charactersPerWork: 64,
  /** Removing this many slots is one unit. */
  slotsPerWork: 8,
  /** A claim is this many times the work if its names may get a cooldown. */
  cooldownWorkFactor: 2,
  /** The work of looking up one role of a client. Cache hits don't lower it: every node must spend the same. */
  roleLookupWork: 1 / 4,
  /** The work of checking one name against one role. */
  roleCheckWork: 1 / 16,
  /** The work of looking at the first waiter of a short name after a change of the access policy. */
  recheckWork: 1 / 16,
  /** The work of skipping a claim in the grant queue that no longer waits. */
  skippingWork: 1 / 16,
  /** In a search, a claim counts once for each this many names. */
  namesPerLook: 4,
  /** Each kind of work that ends something gets at least this part of `workMax`. */
  workShareMin: 1 / 4,
} as const

const LEVEL_2 = {
  /** Bytes of memory for stored results, unless an operator sets another quota. They no longer count toward the limits of level 1. */
  resultQuotaBytesDefault: 64 * 1024 * 1024,
  resultQuotaBytesMax: 4 * 1024 * 1024 * 1024,
  /** A result counts as at least this much, which also limits their number. Each claim for work that is done once reserves it. */
  resultBytesMin: 64,
  /** The searches for leftovers look at this many claims in one log entry. After that, each looks only at the minimum. */
  sweepLooksPerEntryMax: 20_000,
  sweepLooksMin: 64,
  /** A wait limit is extended by this much at a time while its claim waits only for the backlog. */
  waitExtensionMs: 10,
} as const

const LEVEL_3 = {
  /** Sessions that one command renews. */
  renewalsMax: 1_000,
  /** Keys that one swap compares or writes, and the bytes of all its values in UTF-8. */
  swapKeysMax: 128,
  swapValueBytesMax: 64 * 1024,
  /** Bytes of the text that tells the queue keys of a name apart. */
  queueKeyBytesMax: 64,
  /** A 64-bit integer in decimal. */
  leaseIdBytesMax: 20,
  /** The longest TTL of a lease, and below level 4 of a key. */
  keyTtlMsMax: 31 * 24 * 60 * 60 * 1000,
  /** An adapter session ends this long after its last request. */
  adapterTtlMs: 10_000,
  /** They are opened even at `sessionsMax`, and count in no quota: keys can't be released without them. */
  adapterSessionsMax: 16_384,
  /** A name with more claims than this is taken, even if all of them have ended. */
  leftoversOfFreeNameMax: 64,
} as const

const LEVEL_4 = {
  /** Names among which one request takes those that are free. */
  candidateNamesMax: 128,
  /** The longest TTL of a key without a lease is 100,000 years. Its deadline is still a safe integer. */
  longKeyTtlMsMax: 100_000 * 365.25 * 24 * 60 * 60 * 1000,
} as const

const LEVEL_5 = {
  /** The looks at claims and names in the first turn of a search for a deadlock, their growth with each turn, and those of the last. */
  cycleLooksMin: 64,
  cycleLooksFactor: 8,
  cycleLooksMax: 262_144,
  /** Passing a claim that leads to no other queue counts as this part of a look. */
  passingLooks: 1 / 8,
  /** With this debt, searches get only their first turn. Each entry pays off `deadlockLooksPerEntryMax`. */
  cycleDebtMax: 262_144,
  /** The work of a search that is postponed after its first turn. */
  postponedSearchWork: 16,
  /** A reply to `acquireAny` with more grants is stored only until all its claims have ended. */
  grantsRememberedMax: 3,
  /** Sessions for interventions count in no other limit or quota, so that an operator can relieve a full cluster. */
  operatorSessionsMax: 1_024,
  operatorTtlMs: 10_000,
  /** Revoked keys and names. Removed nodes don't count. */
  revocationsMax: 1_000,
} as const

const LEVEL_7 = {
  /** Bytes of the description of work in UTF-8. */
  descriptionBytesMax: 512,
} as const

const LEVEL_8 = {
  schedulesMax: 100_000,
  /** Cron expressions and periods of one schedule. */
  timesPerScheduleMax: 8,
  cronBytesMax: 256,
  timeZoneBytesMax: 64,
  /** The newest runs of a schedule are kept, each with this many characters of its message. */
  runsKeptMax: 20,
  runMessageLengthMax: 200,
  /** A run is reserved for this long for the host that was told to ask again. */
  reservationMs: 2_000,
  /** Steady sessions that one command gives a deadline. */
  deadlinesMax: 2_000,
  /** A run that has not begun this long after its time is skipped. */
  runLateMsMax: 60 * 60 * 1000,
  /** A schedule is overdue this long after a time that has had no run. */
  overdueAfterMs: 60 * 1000,
  /** The wall clock counts as set back if the last due time is this far ahead of it. */
  dueAheadMsMax: 2_000,
  /** A schedule is kept for at least this long without a host or a run. */
  scheduleKeptMsMin: 31 * 24 * 60 * 60 * 1000,
  /** One command advances this many schedules, each by this many steps. */
  advancedSchedulesMax: 128,
  stepsPerScheduleMax: 8,
  /** A user with more than this part of the quota of results leaves the next part of it to the other users. */
  largeUserShare: 1 / 2,
  sparedShare: 1 / 10,
  /** One command forgets this many keys. A long key counts as several: see `workOfName`. */
  forgottenKeysMax: 256,
} as const

const LEVEL_9 = {
  /** A time is late if it becomes pending more than this after it was due. */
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

/** Each node makes its own views, so their limits may change at any time. */
const OF_VIEWS = {
  /** Names in one page of a listing. */
  pageMax: 1_000,
  /** Sessions that are over and therefore left out of one page. */
  sessionsSkippedMax: 5_000,
  /** Gaps of hidden names that one step of a listing skips. A long name counts as several. */
  namesSkippedMax: 500,
  /** Records that one step of a search for the keys of a prefix looks at. */
  recordsSkippedMax: 5_000,
  /** Claims shown of one list. Their full count is always shown. */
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
