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
  doc: 'Identifies a session, and proves that the client opened it.',
  common: { session: [ID], key: [ID_OR_0, 'Chosen at random by the client that opened the session.'] },
})

const REQUEST = struct('RequestId', {
  doc: `A request is identified by (session, slot, seq). Each slot has one request in progress at a time, with increasing seqs. A slot stores its last reply until its next request acknowledges that reply. This gives exactly-once execution with memory bounded by the number of slots, as in NFSv4.1 (RFC 8881 §2.10.6). While an acquire waits, a higher seq in its slot is refused with INVALID, and stays refused if it is repeated. A different request that reuses the last seq of a slot is INVALID too.`,
  base: SESSION,
  common: { slot: [integer(0, LIMITS.slotsPerSessionMax - 1)], seq: [ID] },
})

const INTERVENTION = { name: [NAME], note: [LABEL, 'Tells people who does this, and why.'] } as const
const NOT_AFTER = [
  optional(ID_OR_0),
  'After this cluster time, the command is refused with TIMEOUT, because its client may have moved on.',
] as const
const TOKEN_OR_0 = [ID_OR_0, 'The token of one holder or member, or 0 for all holders.'] as const

export const MODE = union('Mode', 'Mode', 'kind', 'How a claim shares its names with others.', {
  exclusive: { number: 1, doc: 'A claim with a single holder, such as a lock, a leader or a writer.' },
  shared: { number: 2, doc: 'A claim that any number of readers can hold together.' },
  permits: {
    number: 3,
    doc: 'A claim on permits of one semaphore. The permits are numbered from 0 to `capacity` - 1.',
    common: {
      permits: [integer(1, LIMITS.permitsPerClaimMax)],
      capacity: [integer(1, LIMITS.capacityMax)],
    },
  },
  member: {
    number: 4,
    doc: 'Joins one group, which is ordered by token. The claim is granted at once, and blocks no other.',
  },
})

export const OPTIONS = struct('AcquireOptions', {
  doc: 'The rarely used options of an acquire.',
  common: {
    owner: [
      LABEL,
      "The task that makes the claim, or ''. A task that would wait for itself is refused with DEADLOCK.",
    ],
    reentrant: [
      flag,
      'If the owner already holds these names, in this mode or exclusively, it reenters that claim.',
    ],
    priority: [integer(0, LIMITS.priorityMax), 'Claims with a greater priority are granted first.'],
    steal: [flag, 'Takes the names from their holders, who are notified. Exclusive claims only.'],
    upgradeToken: [
      ID_OR_0,
      "The token of this session's shared claim on the same names that is to be upgraded, or 0.",
    ],
    lockDelayMs: [
      COOLDOWN_MS,
      'If this holder is lost, its names cool down for this long, so that its work can finish.',
    ],
    minHoldMs: [
      COOLDOWN_MS,
      'If the claim is released early, its names cool down until this long after the grant.',
    ],
    fingerprint: [optional(LABEL), 'Identifies work that is done once. It is undefined for other claims.'],
    traceParent: [LABEL, "The claim's trace span, which is shown to waiters."],
  },
})

const RESULT = struct('WorkResult', {
  doc: 'The result of work that is done once, and for how long it is stored.',
  common: { result: [DATA], resultTtlMs: [integer(1, LIMITS.nameAttributeMsMax)] },
})

export const WORK = struct('WorkRun', {
  doc: 'One attempt at work that is done once.',
  common: {
    run: [ID, 'A random id that the client draws. Reads never reveal it.'],
    ttlMs: [integer(1, LIMITS.nameAttributeMsMax), 'How long the outcome is kept.'],
    description: [data(LIMITS.descriptionBytesMax), 'Shown to operators if the outcome is unknown.'],
    repeatable: [flag, 'If true, a claim that ends without an outcome leaves the key free, not unknown.'],
  },
})

const OUTCOME = {
  result: [optional(DATA), 'The result, or undefined if `notDone` is set.'],
  notDone: [flag, 'True if the work had no effect.'],
} as const

const DROPS_RESULT = [flag, 'If memory is low, this stores a long result as `(done)`.'] as const

const RENEWED = struct('RenewedSession', { common: { session: [ID], key: [ID_OR_0] } })

const OVERDUE = struct('OverdueSession', { common: { session: [ID], heardAt: [ID_OR_0] } })

/**
 * Commands numbered from 64 on are requests of sessions, so a node can recognize even an unknown request, and
 * store its refusal: see `decodeCommands`.
 */
export const COMMAND = union('Command', '', 'op', 'What the log tells the machine to do.', {
  unknown: {
    number: 0,
    doc: "A command that is unreadable, or above the cluster's feature level. Every node refuses it.",
  },
  openSession: {
    number: 1,
    doc: 'Opens a session. If a live session has this key, it is renewed, and keeps its id, TTL and label.',
    common: { key: [ID_OR_0], ttlMs: [integer(LIMITS.ttlMsMin, LIMITS.ttlMsMax)], label: [LABEL] },
    rare: { principal: [inline(PRINCIPAL)] },
  },
  keepAlive: {
    number: 2,
    doc: "Restarts a session's TTL at the entry's time. A renewal exactly at the deadline is too late.",
    base: SESSION,
  },
  closeSession: {
    number: 3,
    doc: 'Ends a session and all its claims. A repeated command gets SESSION_EXPIRED.',
    base: SESSION,
  },
  setMemberAddresses: {
    number: 4,
    doc: "Records a member's addresses.",
    common: {
      node: [NODE],
      peer: [ADDRESS, 'The host:port for other nodes.'],
      client: [ADDRESS, 'The host:port for clients.'],
    },
  },
  forgetMember: { number: 5, doc: 'Records that a node has left the cluster.', common: { node: [NODE] } },
  raiseFeatureLevel: {
    number: 6,
    doc: 'Raises the feature level to one that all members support. The level never decreases.',
    common: { level: [ID] },
  },
  registerDisk: {
    number: 7,
    doc: "Records a node's disk, once. A node that returns with another disk is not the same member.",
    common: { node: [NODE], disk: [ID, 'A random id, drawn when the data directory was created.'] },
  },
  foundCluster: {
    number: 8,
    doc: 'The first command of a cluster: see `founding.ts`.',
    common: { foundingId: [ID, 'A random number.'], wallMs: [ID, "The leader's wall-clock time."] },
    // This field is not in `later`, because it shares an entry with the rise to level 6, and that entry is
    // decoded at the previous level. The machine checks the level instead.
    rare: {
      tokensFromClock: [flag, 'From level 6, takes the first token from `wallMs`, as after a restore.'],
    },
  },
  setAccessPolicy: {
    number: 9,
    doc: 'Replaces the access policy. A repeated command is accepted, and has no effect.',
    common: {
      ifRevision: [
        ID_OR_0,
        'The revision of the policy to replace, so that a concurrent change is not lost.',
      ],
      policy: [POLICY],
    },
    rare: { by: [inline(PRINCIPAL)] },
    later: { 8: { resultLimits: [optional(list(RESULT_LIMIT, 1, LIMITS.rolesMax))] } },
  },
  endSession: {
    number: 10,
    doc: "Expires a session for an administrator. The reply's count is 1, or 0 if it had already ended.",
    common: { id: [ID] },
    rare: { by: [inline(PRINCIPAL)] },
  },
  setResultQuota: {
    number: 11,
    since: 2,
    doc: 'Sets the quota of stored results. Existing results and reservations stay, even above the quota.',
    common: { quotaBytes: [integer(1, LIMITS.resultQuotaBytesMax)] },
    rare: { by: [inline(PRINCIPAL)] },
  },
  keepAliveSessions: {
    number: 12,
    since: 3,
    doc: 'Renews each session as `keepAlive` does. A refused renewal does not affect the other sessions.',
    common: { sessions: [list(RENEWED, 1, LIMITS.renewalsMax)] },
  },
  openAdapter: {
    number: 13,
    since: 3,
    doc: "Opens a session that holds nothing, and numbers one principal's swaps. It is idempotent by key.",
    common: { key: [ID], label: [LABEL] },
    rare: { principal: [inline(PRINCIPAL)] },
  },
  openOperator: {
    number: 14,
    since: 5,
    doc: 'Opens a session that holds nothing, and makes interventions in slot 0. It is idempotent by key.',
    common: { key: [ID_OR_0], label: [LABEL] },
    rare: { principal: [inline(PRINCIPAL)] },
  },
  revokeCertificates: {
    number: 15,
    since: 5,
    doc: 'Adds or removes a revocation. A repeated command is accepted, and has no effect.',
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
        "The selectors of the caller's own certificate, which it may not revoke.",
      ],
    },
    rare: { by: [inline(PRINCIPAL)] },
  },
  advanceSchedules: {
    number: 16,
    since: 8,
    doc: "Sets the wall clock to the leader's time, and carries out what is due in these schedules.",
    common: { wallMs: [WALL_MS], schedules: [list(ADVANCE, 0, LIMITS.advancedSchedulesMax)] },
    later: { 9: { doubtMs: [WALL_MS, 'The true time may be this much later than `wallMs`.'] } },
  },
  setDeadlines: {
    number: 17,
    since: 8,
    doc: 'Makes each of these steady sessions expire one TTL after the leader last heard from it.',
    common: { sessions: [list(OVERDUE, 1, LIMITS.deadlinesMax)] },
  },
  forgetResults: {
    number: 20,
    since: 8,
    doc: 'Deletes the results of the listed keys whose work is done. The reply counts the deleted keys.',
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
        'The names, which are granted all at once or not at all.',
      ],
      waitMs: [
        optional(integer(0, LIMITS.waitMsMax)),
        'How long to wait in the queue. 0: not at all; undefined: as long as the session lives.',
      ],
      label: [LABEL, 'Describes the claim to operators.'],
    },
    rare: {
      data: [DATA, "Data for other clients, such as a leader's value or a group member's address."],
      mode: [MODE],
      options: [inline(OPTIONS)],
    },
    later: {
      7: { work: [optional(WORK), 'Work that is done once. It needs a fingerprint, which may be empty.'] },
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
      result: [optional(RESULT), 'The result to store, if any.'],
    },
    later: { 8: { dropsResult: DROPS_RESULT } },
  },
  cancel: {
    number: 66,
    doc: 'Cancels the acquire with this slot and seq. A waiting acquire leaves the queue, a granted one is released, and one that arrives later is refused with CANCELLED. Has no effect if the slot has moved on to a higher seq, if the acquire was refused, or if the request was not an acquire.',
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
    doc: 'Ends held claims. Their holders are notified, and the names go to the next waiters.',
    base: REQUEST,
    common: { ...INTERVENTION, token: TOKEN_OR_0 },
  },
  requestRelease: {
    number: 70,
    doc: 'Asks holders to release. They are free to ignore the request.',
    base: REQUEST,
    common: { ...INTERVENTION, token: TOKEN_OR_0 },
  },
  suspend: {
    number: 71,
    doc: 'Grants the name to nobody until it is resumed. Holders keep it, and are asked to release.',
    base: REQUEST,
    common: {
      ...INTERVENTION,
      forMs: [optional(integer(1, LIMITS.nameAttributeMsMax)), 'The duration, or undefined for no limit.'],
    },
  },
  resume: { number: 72, doc: 'Ends a suspension.', base: REQUEST, common: INTERVENTION },
  swap: {
    number: 73,
    since: 3,
    doc: 'A compare-and-swap in an adapter session. It performs all writes if all keys match, or else none.',
    base: REQUEST,
    common: {
      steps: [list(KEY_STEP, 1, LIMITS.swapKeysMax)],
      label: [
        LABEL,
        'The session label for new keys without a lease. It is also the note of any intervention.',
      ],
    },
    later: { 5: { notAfter: NOT_AFTER } },
  },
  grantLease: {
    number: 74,
    since: 3,
    doc: 'Opens a lease, which is a session for keys that has a public id. The command is a numbered request of an adapter session, so that a late copy cannot revive an ended lease.',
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
      count: [integer(1, LIMITS.candidateNamesMax), 'The most names to grant.'],
      label: [LABEL],
    },
    rare: { owner: [LABEL], lockDelayMs: [COOLDOWN_MS], minHoldMs: [COOLDOWN_MS], traceParent: [LABEL] },
  },
  resize: {
    number: 76,
    since: 4,
    doc: 'Sets the capacity of a semaphore, overriding the capacity in its claims.',
    base: REQUEST,
    common: {
      name: [NAME],
      capacity: [optional(integer(1, LIMITS.capacityMax)), 'The new capacity, or undefined with `unset`.'],
      unset: [flag, 'Removes the override, so that the claims determine the capacity again.'],
    },
  },
  finish: {
    number: 77,
    since: 7,
    doc: "Records the outcome of a run, from any session. The reply's count is 1 if it is recorded, else 0.",
    base: REQUEST,
    common: {
      name: [NAME],
      run: [ID],
      ...OUTCOME,
      ttlMs: [COOLDOWN_MS, "How long the outcome is kept, or 0 for the acquire's TTL."],
    },
    rare: {
      afterSession: [ID_OR_0, 'The command is refused with BUSY while this session is open.'],
      repeatable: [flag, 'Stores the result even if the key has become free.'],
      fingerprint: [LABEL],
    },
    later: {
      8: {
        failed: [flag, '`failed` and `exitCode` apply only to a scheduled run.'],
        exitCode: [optional(ID_OR_0)],
        dropsResult: DROPS_RESULT,
      },
    },
  },
  settle: {
    number: 78,
    since: 7,
    doc: 'Lets an operator record the outcome of work whose outcome is unknown.',
    base: REQUEST,
    common: {
      ...INTERVENTION,
      ...OUTCOME,
      token: [ID_OR_0, "The token that the key's record must have, or 0 for any."],
      ttlMs: [COOLDOWN_MS, 'The TTL to use if the key has no record. With 0, such a key is refused.'],
    },
  },
  runSchedule: {
    number: 79,
    since: 8,
    doc: 'Triggers a run of a schedule now.',
    base: REQUEST,
    common: { name: [NAME] },
    later: { 9: { dueMs: [WALL_MS, 'The past due time to run for, or 0 to let the machine choose.'] } },
  },
  forgetSchedule: {
    number: 80,
    since: 8,
    doc: 'Deletes the record of a schedule. The reply counts the hosts that still offer to run it.',
    base: REQUEST,
    common: { name: [NAME] },
  },
  unknownRequest: { number: 127, doc: 'Like `unknown`, but its slot stores the reply.', base: REQUEST },
})
