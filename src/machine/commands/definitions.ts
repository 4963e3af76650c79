/**
 * Every command of the log, defined once. `npm run generate` writes `generated.ts` and the tables of
 * `docs/reference/limits.md` from this file.
 *
 * To add an option or a command, follow "How to change it" in `CONTRIBUTING.md`. Anything new belongs to the
 * next feature level: a new command gets `since`, and a new field goes into `later`. Do not add a variant to
 * an existing union, because nothing would refuse it below its level. Add a field instead.
 */
import {
  data,
  flag,
  inline,
  integer,
  list,
  optional,
  struct,
  text,
  union,
} from '../../protocol/schema/kinds.js'
import { POLICY, PRINCIPAL, RESULT_LIMIT } from '../access/command-fields.js'
import { KEY_STEP } from '../keys/command-fields.js'
import { ADVANCE, OFFER, WALL_MS } from '../schedules/command-fields.js'
import { LIMITS } from './limits.js'

const ID = integer(1, Number.MAX_SAFE_INTEGER)
const ID_OR_0 = integer(0, Number.MAX_SAFE_INTEGER)
const NAME = text(LIMITS.nameBytesMax, 1)
const LABEL = text(LIMITS.labelBytesMax)
const DATA = data(LIMITS.dataBytesMax)
const COOLDOWN_MS = integer(0, LIMITS.nameAttributeMsMax)
const NODE = integer(1, LIMITS.nodeIdMax)
const ADDRESS = text(LIMITS.addressBytesMax, 1)
const SELECTOR = text('name:'.length + LIMITS.labelBytesMax, 1)

const SESSION = struct('SessionAndKey', {
  doc: 'Names a session, and proves that the client has opened it.',
  common: { session: [ID], key: [ID_OR_0, 'Chosen at random by the client that opened the session.'] },
})

const REQUEST = struct('RequestId', {
  doc: `A request is known by (session, slot, seq). A session has many slots. In each, requests are numbered upwards, and one is in progress at a time. The newest reply of a slot is remembered until the next request uses the slot, which says that the reply has arrived: exactly once, with memory bounded by the number of slots (NFSv4.1 sessions, RFC 8881 §2.10.6). An acquire is in progress until it is decided: a higher seq in a slot whose acquire waits is INVALID, has no effect, and stays so when it is repeated. So is another request with the numbers of the newest.`,
  base: SESSION,
  common: { slot: [integer(0, LIMITS.slotsPerSessionMax - 1)], seq: [ID] },
})

const INTERVENTION = { name: [NAME], note: [LABEL, 'For people: who does this, and why.'] } as const
const NOT_AFTER = [
  optional(ID_OR_0),
  'An entry with a later `at` refuses it with TIMEOUT, because its client may have moved on.',
] as const
const TOKEN_OR_0 = [ID_OR_0, 'Of one holder or member; 0: all holders.'] as const

export const MODE = union('Mode', 'Mode', 'kind', 'How a claim shares its names with others.', {
  exclusive: { number: 1, doc: 'One holder: a lock, a leader, a writer.' },
  shared: { number: 2, doc: 'Any number of shared holders: readers.' },
  permits: {
    number: 3,
    doc: 'As many holders as the semaphore has permits, which are numbered from 0 to `capacity` - 1. One name.',
    common: {
      permits: [integer(1, LIMITS.permitsPerClaimMax)],
      capacity: [integer(1, LIMITS.capacityMax)],
    },
  },
  member: {
    number: 4,
    doc: 'A member of a group: granted at once, and compatible with every other claim. A group is ordered by token. One name.',
  },
})

export const OPTIONS = struct('AcquireOptions', {
  doc: 'What most claims do not need.',
  common: {
    owner: [
      LABEL,
      "The task of this session that the claim is for; '' if it has none. An acquire that would make its task wait for itself is refused with DEADLOCK.",
    ],
    reentrant: [
      flag,
      'If the owner holds these names already, in this mode or exclusively, that claim is held once more.',
    ],
    priority: [integer(0, LIMITS.priorityMax), 'Claims with a greater priority are granted first.'],
    steal: [flag, 'Takes the names from their holders, who are notified. Exclusive claims only.'],
    upgradeToken: [
      ID_OR_0,
      'The token of a shared claim of this session on the same names, which this exclusive claim replaces; 0: none.',
    ],
    lockDelayMs: [
      COOLDOWN_MS,
      'If this holder is lost, its names are in cooldown for this long: time for its work in progress to end.',
    ],
    minHoldMs: [
      COOLDOWN_MS,
      'However early it is released, its names are in cooldown until it would have been held for this long.',
    ],
    fingerprint: [
      optional(LABEL),
      'Identifies work that is done once. Undefined: the claim is not for such work.',
    ],
    traceParent: [LABEL, 'The span that the claim belongs to, for those who wait for it.'],
  },
})

const RESULT = struct('WorkResult', {
  doc: 'The result of work that is done once, and for how long it is stored.',
  common: { result: [DATA], resultTtlMs: [integer(1, LIMITS.nameAttributeMsMax)] },
})

export const WORK = struct('WorkRun', {
  doc: 'One attempt at work that is done once.',
  common: {
    run: [ID, 'Drawn at random by the client. No view shows it.'],
    ttlMs: [integer(1, LIMITS.nameAttributeMsMax), 'How long its outcome is kept.'],
    description: [data(LIMITS.descriptionBytesMax), 'For operators, if its outcome is unknown.'],
    repeatable: [flag, 'If its claim ends without an outcome, the key is free instead of unknown.'],
  },
})

const OUTCOME = {
  result: [optional(DATA), 'Undefined with `notDone`.'],
  notDone: [flag, 'The work has had no effect.'],
} as const

const DROPS_RESULT = [flag, 'The node is short of memory, so a long result is stored as `(done)`.'] as const

const RENEWED = struct('RenewedSession', { common: { session: [ID], key: [ID_OR_0] } })

const OVERDUE = struct('OverdueSession', { common: { session: [ID], heardAt: [ID_OR_0] } })

/**
 * Commands numbered from 64 on are requests of sessions. So a node can store the reply even to a request that
 * it does not know: see `decodeCommands`.
 */
export const COMMAND = union('Command', '', 'op', 'What the log tells the machine to do.', {
  unknown: {
    number: 0,
    doc: 'Is above the feature level of the cluster, or can not be read. All nodes refuse it alike.',
  },
  openSession: {
    number: 1,
    doc: 'Opens a session. Repeated with the same key while that session lives, it renews it, and id, TTL and label stay as they were.',
    common: { key: [ID_OR_0], ttlMs: [integer(LIMITS.ttlMsMin, LIMITS.ttlMsMax)], label: [LABEL] },
    rare: { principal: [inline(PRINCIPAL)] },
  },
  keepAlive: {
    number: 2,
    doc: 'Renews a session: its TTL starts again at the `at` of the entry. At its deadline, to the millisecond, it is too late.',
    base: SESSION,
  },
  closeSession: {
    number: 3,
    doc: 'Ends a session and everything it holds or waits for. Repeated: SESSION_EXPIRED.',
    base: SESSION,
  },
  setMemberAddresses: {
    number: 4,
    doc: 'Where a node of the cluster is reached.',
    common: {
      node: [NODE],
      peer: [ADDRESS, "'host:port' for the other nodes."],
      client: [ADDRESS, "'host:port' for clients."],
    },
  },
  forgetMember: { number: 5, doc: 'The node is no longer a member.', common: { node: [NODE] } },
  raiseFeatureLevel: {
    number: 6,
    doc: 'All members know this feature level. It never falls again.',
    common: { level: [ID] },
  },
  registerDisk: {
    number: 7,
    doc: 'Which disk a node is on, once. A node that comes back with its id and another disk is not the member it was.',
    common: { node: [NODE], disk: [ID, 'Drawn at random when the data directory was made.'] },
  },
  foundCluster: {
    number: 8,
    doc: 'The first command of a cluster: see `founding.ts`.',
    common: { foundingId: [ID, 'Drawn at random.'], wallMs: [ID, 'By the wall clock of the leader.'] },
    // This field is not in `later`, because it shares an entry with the rise to level 6, and that entry is
    // decoded at the previous level. The machine checks the level instead.
    rare: { tokensFromClock: [flag, 'From level 6 on, a new cluster begins as a restored one does.'] },
  },
  setAccessPolicy: {
    number: 9,
    doc: 'Replaces the access policy. Repeated: accepted, and without effect.',
    common: {
      ifRevision: [ID_OR_0, 'Of the policy that it replaces: another change meanwhile is not undone.'],
      policy: [POLICY],
    },
    rare: { by: [inline(PRINCIPAL)] },
    later: { 8: { resultLimits: [optional(list(RESULT_LIMIT, 1, LIMITS.rolesMax))] } },
  },
  endSession: {
    number: 10,
    doc: 'An administrator lets a session expire now. The reply counts the sessions that it has ended: 0 if it is repeated.',
    common: { id: [ID] },
    rare: { by: [inline(PRINCIPAL)] },
  },
  setResultQuota: {
    number: 11,
    since: 2,
    doc: 'An administrator sets the quota of stored results. What is stored or reserved stays, even if it exceeds the quota.',
    common: { quotaBytes: [integer(1, LIMITS.resultQuotaBytesMax)] },
    rare: { by: [inline(PRINCIPAL)] },
  },
  keepAliveSessions: {
    number: 12,
    since: 3,
    doc: 'Renews each of these sessions as `keepAlive` does. One that is refused does not affect the others.',
    common: { sessions: [list(RENEWED, 1, LIMITS.renewalsMax)] },
  },
  openAdapter: {
    number: 13,
    since: 3,
    doc: 'Opens the session in which a node numbers the swaps of one principal. It holds nothing. Repeated with the same key while it lives, it returns the same session.',
    common: { key: [ID], label: [LABEL] },
    rare: { principal: [inline(PRINCIPAL)] },
  },
  openOperator: {
    number: 14,
    since: 5,
    doc: 'Opens a session that holds nothing, and makes interventions in slot 0. Repeated with the same key while it lives, it returns the same session.',
    common: { key: [ID_OR_0], label: [LABEL] },
    rare: { principal: [inline(PRINCIPAL)] },
  },
  revokeCertificates: {
    number: 15,
    since: 5,
    doc: 'Adds a revocation, or removes it. Repeated: accepted, and without effect.',
    common: {
      ifRevision: [
        ID_OR_0,
        'The revision of the revocations, so that a late copy does not undo a later change.',
      ],
      selector: [SELECTOR],
      note: [LABEL],
      undo: [flag],
      shown: [
        list(SELECTOR, 0, 2),
        'The selectors of the key and the name in the certificate of the caller.',
      ],
    },
    rare: { by: [inline(PRINCIPAL)] },
  },
  advanceSchedules: {
    number: 16,
    since: 8,
    doc: 'The leader sets the wall clock, and lets these schedules do what is due by then.',
    common: { wallMs: [WALL_MS], schedules: [list(ADVANCE, 0, LIMITS.advancedSchedulesMax)] },
    later: { 9: { doubtMs: [WALL_MS, 'The true time may be this much later: see `Moment`.'] } },
  },
  setDeadlines: {
    number: 17,
    since: 8,
    doc: 'The leader lets each of these steady sessions expire one TTL after the cluster time at which it last heard from it.',
    common: { sessions: [list(OVERDUE, 1, LIMITS.deadlinesMax)] },
  },
  forgetResults: {
    number: 20,
    since: 8,
    doc: 'Deletes the records of those keys that are done. The reply counts them: 0 if it is repeated.',
    common: {
      keys: [list(NAME, 1, LIMITS.forgottenKeysMax)],
      upTo: [ID, 'Records with a greater id stay, so that a late copy does not delete the next result.'],
    },
    rare: { by: [inline(PRINCIPAL)] },
  },
  acquire: {
    number: 64,
    doc: 'Claims names.',
    base: REQUEST,
    common: {
      names: [
        list(NAME, 1, LIMITS.namesPerClaimMax),
        'The claim is granted in all of them at once, or in none.',
      ],
      waitMs: [
        optional(integer(0, LIMITS.waitMsMax)),
        'How long to wait in the queue. 0: not at all; undefined: as long as the session lives.',
      ],
      label: [LABEL, 'For people who look at the queue.'],
    },
    rare: {
      data: [
        DATA,
        'For programs that look at the queue: the value of a leader, the address of a group member.',
      ],
      mode: [MODE],
      options: [inline(OPTIONS)],
    },
    later: {
      7: { work: [optional(WORK), 'It needs a fingerprint, which may be empty.'] },
      8: { offer: [optional(OFFER)] },
    },
  },
  release: {
    number: 65,
    doc: 'Releases a claim that was granted.',
    base: REQUEST,
    common: { token: [ID] },
    rare: {
      successor: [
        ID_OR_0,
        'The id of the waiting claim that is granted next, before all others; 0: the first in the queue.',
      ],
      cooldownMs: [COOLDOWN_MS, 'Nobody is granted the names for this long from now.'],
      result: [optional(RESULT), 'Undefined: none is stored.'],
    },
    later: { 8: { dropsResult: DROPS_RESULT } },
  },
  cancel: {
    number: 66,
    doc: 'Cancels the acquire with these numbers: one that waits leaves the queue, one that was granted is released, and one that arrives later is refused with CANCELLED. Has no effect if the slot has moved on to a higher seq, if the acquire was refused, or if the request was not an acquire.',
    base: REQUEST,
  },
  update: {
    number: 67,
    doc: 'Replaces the data of a claim that is held.',
    base: REQUEST,
    common: { token: [ID], data: [DATA] },
  },
  downgrade: {
    number: 68,
    doc: 'Turns an exclusive claim into a shared one, with the same token.',
    base: REQUEST,
    common: { token: [ID] },
  },
  forceRelease: {
    number: 69,
    doc: 'Ends claims that are held. Their holders are notified, and the names are granted to the next in the queue.',
    base: REQUEST,
    common: { ...INTERVENTION, token: TOKEN_OR_0 },
  },
  requestRelease: {
    number: 70,
    doc: 'Asks holders to release. It is up to them whether they do.',
    base: REQUEST,
    common: { ...INTERVENTION, token: TOKEN_OR_0 },
  },
  suspend: {
    number: 71,
    doc: 'Grants the name to nobody until it is resumed. Holders keep it, and are asked to release.',
    base: REQUEST,
    common: {
      ...INTERVENTION,
      forMs: [optional(integer(1, LIMITS.nameAttributeMsMax)), 'Undefined: until the name is resumed.'],
    },
  },
  resume: { number: 72, doc: 'Ends a suspension.', base: REQUEST, common: INTERVENTION },
  swap: {
    number: 73,
    since: 3,
    doc: 'A compare-and-swap on keys, in an adapter session: if all are as it has seen them, it performs all its writes, and otherwise none.',
    base: REQUEST,
    common: {
      steps: [list(KEY_STEP, 1, LIMITS.swapKeysMax)],
      label: [
        LABEL,
        'The label of the sessions that it makes for keys without a lease, and the note of what it does by force.',
      ],
    },
    later: { 5: { notAfter: NOT_AFTER } },
  },
  grantLease: {
    number: 74,
    since: 3,
    doc: 'Opens a session for keys that is found by a public id, in an adapter session. It is numbered, so that a late copy can not revive a lease that has ended.',
    base: REQUEST,
    common: {
      lease: [text(LIMITS.leaseIdBytesMax, 1)],
      ttlMs: [integer(LIMITS.ttlMsMin, LIMITS.keyTtlMsMax)],
      label: [LABEL],
    },
    later: { 5: { notAfter: NOT_AFTER } },
  },
  acquireAny: {
    number: 75,
    since: 4,
    doc: 'Makes an exclusive claim on each of the first names that are free. See `acquire` for the options.',
    base: REQUEST,
    common: {
      names: [list(NAME, 1, LIMITS.candidateNamesMax)],
      count: [integer(1, LIMITS.candidateNamesMax), 'The most that are granted.'],
      label: [LABEL],
    },
    rare: { owner: [LABEL], lockDelayMs: [COOLDOWN_MS], minHoldMs: [COOLDOWN_MS], traceParent: [LABEL] },
  },
  resize: {
    number: 76,
    since: 4,
    doc: 'Sets the capacity of a semaphore, whatever its claims give.',
    base: REQUEST,
    common: {
      name: [NAME],
      capacity: [optional(integer(1, LIMITS.capacityMax)), 'Undefined with `unset`.'],
      unset: [flag, 'Claims give the capacity again.'],
    },
  },
  finish: {
    number: 77,
    since: 7,
    doc: 'Records the outcome of a run, from any session. The reply counts 1 if that outcome is recorded, and otherwise 0.',
    base: REQUEST,
    common: {
      name: [NAME],
      run: [ID],
      ...OUTCOME,
      ttlMs: [COOLDOWN_MS, '0: as the acquire has said.'],
    },
    rare: {
      afterSession: [ID_OR_0, 'It is refused with BUSY while this session is open.'],
      repeatable: [flag, 'A free key gets the result too.'],
      fingerprint: [LABEL],
    },
    later: {
      8: {
        failed: [flag, 'This and the next are for a scheduled run.'],
        exitCode: [optional(ID_OR_0)],
        dropsResult: DROPS_RESULT,
      },
    },
  },
  settle: {
    number: 78,
    since: 7,
    doc: 'An operator records the outcome of work that is unknown.',
    base: REQUEST,
    common: {
      ...INTERVENTION,
      ...OUTCOME,
      token: [ID_OR_0, 'The token that the record must have; 0: any.'],
      ttlMs: [COOLDOWN_MS, 'For a key without a record; 0: such a key is refused.'],
    },
  },
  runSchedule: {
    number: 79,
    since: 8,
    doc: 'Makes a run pending now.',
    base: REQUEST,
    common: { name: [NAME] },
    later: { 9: { dueMs: [WALL_MS, 'The earlier time that the run is for; 0: the machine chooses.'] } },
  },
  forgetSchedule: {
    number: 80,
    since: 8,
    doc: 'Its reply counts the hosts.',
    base: REQUEST,
    common: { name: [NAME] },
  },
  unknownRequest: { number: 127, doc: 'Like `unknown`, but its reply is remembered.', base: REQUEST },
})
