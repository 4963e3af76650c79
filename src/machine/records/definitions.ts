/**
 * Every record of the machine, defined once. Records are the state in checkpoints, backups and snapshots.
 * `npm run generate` writes `generated.ts` from this file. Each object that changes independently has its own
 * record, and is written as it is: a session is a `SessionRecord`.
 *
 * Readers check no limits, because a record was validated as a command, has a checksum, and may predate a
 * change of the limits. Anything new belongs to the next feature level, as with commands.
 */

import {
  choice,
  flag,
  inline,
  integer,
  list,
  optional,
  optionalProperty,
  struct,
  text,
  union,
} from '../../protocol/schema/kinds.js'
import { POLICY, PRINCIPAL, RESULT_LIMIT } from '../access/command-fields.js'
import { MODE, OPTIONS, WORK } from '../commands/definitions.js'
import { REFUSAL_CODES } from '../commands/refusals.js'
import { OFFER } from '../schedules/command-fields.js'
import { LATER_SCHEDULE_FIELDS, MOMENT, REPORT_FIELDS, SCHEDULE_FIELDS } from '../schedules/record-fields.js'

const NUMBER = integer(0, Number.MAX_SAFE_INTEGER)
const TEXT = text()

const DEADLINE = struct('RecordedDeadline', {
  doc: 'A deadline in a checkpoint.',
  common: { at: [NUMBER, 'The cluster time, in milliseconds.'] },
})

const NOTICE = struct('Notice', {
  common: { kind: [choice('lost', 'releaseRequested')], token: [NUMBER], note: [TEXT] },
})

const GRANT = struct('IndexedGrant', { common: { index: [NUMBER], token: [NUMBER] } })

const REPLY = union('CommandReply', 'Reply', 'kind', '', {
  opened: { number: 1, common: { session: [NUMBER], ttlMs: [NUMBER] } },
  renewed: { number: 2, common: { ttlMs: [NUMBER] } },
  closed: { number: 3 },
  granted: {
    number: 4,
    common: { claim: [NUMBER], token: [NUMBER] },
    rare: { permitNumbers: [optionalProperty(list(NUMBER))] },
  },
  storedResult: { number: 5, rare: { token: [NUMBER], data: [TEXT] } },
  queued: { number: 6, common: { claim: [NUMBER] } },
  released: { number: 7 },
  done: { number: 8, common: { count: [NUMBER] } },
  cancelled: { number: 9 },
  accepted: { number: 10 },
  refused: {
    number: 11,
    common: { code: [choice(...REFUSAL_CODES)], message: [TEXT] },
    rare: { limit: [optionalProperty(NUMBER)] },
  },
  renewedEach: { number: 12, since: 3, common: { ttlsMs: [list(NUMBER)] } },
  swapped: {
    number: 13,
    since: 3,
    common: { revision: [NUMBER], revisions: [list(NUMBER)], tokens: [list(NUMBER)] },
  },
  changed: { number: 14, since: 3 },
  grantedAny: { number: 15, since: 4, common: { grants: [list(GRANT)] } },
  askAgain: { number: 16, since: 7, common: { claim: [NUMBER] } },
  began: { number: 17, since: 8, common: { claim: [NUMBER], token: [NUMBER], dueMs: [NUMBER] } },
  reported: { number: 18, since: 8, common: REPORT_FIELDS },
  runDue: { number: 19, since: 9, common: { dueMs: [NUMBER] } },
})

const KEY_FIELDS = struct('KeyFields', {
  doc: "The extra fields of a claim that is a Redis or etcd key. The key's value is the claim's data.",
  common: {
    key: [TEXT, "The queue key, or '' for the raw key, as in `KeyStep`."],
    createRevision: [NUMBER],
    modRevision: [NUMBER, 'The revision of the last put.'],
    version: [NUMBER, 'The number of puts.'],
    isBinary: [flag],
  },
})

const MEMBER = struct('MemberAddresses', {
  doc: "A member's addresses.",
  common: {
    id: [NUMBER],
    peer: [TEXT, 'The host:port for other nodes.'],
    client: [TEXT, 'The host:port for clients.'],
  },
})

const DISK = struct('RegisteredDisk', {
  doc: "The id of a node's disk.",
  common: { node: [NUMBER], disk: [NUMBER] },
})

const INTERVENTION = struct('Intervention', {
  doc: 'Something that was done to a name by force, shown to operators.',
  common: {
    kind: [choice('steal', 'forceRelease', 'suspend', 'resume', 'settle')],
    name: [TEXT],
    token: [NUMBER, 'The token of the claim that was ended, or 0 if none was.'],
    session: [NUMBER, 'The session that intervened.'],
    note: [TEXT],
    at: [NUMBER, 'The cluster time of the intervention.'],
  },
})

const EVICTION = struct('Eviction', {
  doc: 'An eviction in progress: every holder of the name with a token up to `upTo` loses it.',
  common: {
    kind: [choice('steal', 'forceRelease')],
    name: [TEXT],
    upTo: [NUMBER],
    session: [NUMBER, 'The session that requested the eviction.'],
    note: [TEXT],
  },
})

const REVOCATION = struct('RevokedCertificates', {
  doc: 'A revocation of certificates: see `Revocation` in lockkeeper.proto.',
  common: { selector: [TEXT], note: [TEXT] },
})

const OF_NAME = { id: [NUMBER, 'An id from the same counter as claim ids.'], name: [TEXT] } as const
const OF_USER = { user: [TEXT, 'The user in whose quota this record counts as one name.'] } as const
const UNTIL = [NUMBER, 'The cluster time at which the record expires.'] as const

export const RECORD = union(
  'MachineRecord',
  'Record',
  'kind',
  "One part of the machine's state, as it is stored in a checkpoint.",
  {
    summary: {
      number: 1,
      doc: "The machine's counters, and work carried over to the next entry. Every checkpoint has one.",
      common: {
        format: [NUMBER, 'The format version of all records.'],
        level: [NUMBER, 'The feature level.'],
        at: [NUMBER, 'The cluster time.'],
        digest: [NUMBER],
        nextSession: [NUMBER],
        nextClaim: [NUMBER],
        nextToken: [NUMBER],
        revision: [NUMBER],
        foundingId: [NUMBER, '`Founding` explains this field and `awaitedAfter`.'],
        awaitedAfter: [NUMBER],
      },
      rare: {
        currentGroup: [list(NUMBER), 'The claim ids in the group that `GrantQueue` is examining.'],
        newestGroup: [list(NUMBER), 'The claim ids in the group that `GrantQueue` is filling.'],
        evictions: [list(EVICTION)],
        recheckedUpTo: [optional(TEXT), 'The last name rechecked so far after a policy change.'],
      },
      later: {
        2: { resultQuotaBytes: [NUMBER, 'The quota that an operator has set, or 0 for the default.'] },
        5: { searchDebt: [NUMBER, 'The unpaid cost of past deadlock searches: see `Deadlocks.debt`.'] },
        8: { wallClock: [optional(MOMENT), "The leader's last setting."], wallClockTerm: [NUMBER] },
      },
    },
    session: {
      number: 2,
      common: {
        id: [NUMBER],
        key: [NUMBER],
        ttlMs: [NUMBER],
        label: [TEXT],
        openedAt: [NUMBER],
        expiry: [DEADLINE],
      },
      rare: {
        losses: [list(NOTICE)],
        ended: [choice('', 'expired', 'closed'), "How it ended, or '' until its end is reported."],
        principal: [inline(PRINCIPAL), 'The client that opened the session.'],
      },
      later: {
        3: {
          use: [choice('client', 'adapter', 'lease', 'key', 'operator'), 'The purpose: see `Session`.'],
          lease: [TEXT, "The lease id if the session is a lease, and otherwise ''."],
        },
        8: { renewedAt: [NUMBER, "The cluster time of a steady session's last logged renewal."] },
      },
    },
    slot: {
      number: 3,
      common: { session: [NUMBER], number: [NUMBER], seq: [NUMBER], hash: [NUMBER], reply: [REPLY] },
      rare: { refusedSeq: [NUMBER] },
    },
    claim: {
      number: 4,
      common: {
        id: [NUMBER],
        session: [NUMBER],
        slot: [NUMBER],
        seq: [NUMBER],
        names: [list(TEXT)],
        label: [TEXT],
        holdCount: [NUMBER],
        token: [optional(NUMBER)],
        since: [NUMBER],
        waitLimit: [optional(DEADLINE)],
      },
      rare: {
        data: [TEXT],
        rank: [NUMBER],
        permitNumbers: [optional(list(NUMBER))],
        mode: [MODE],
        options: [inline(OPTIONS)],
      },
      later: {
        3: { keyed: [optional(KEY_FIELDS)] },
        7: { work: [optional(WORK)], hasBegun: [flag] },
        8: { offer: [optional(OFFER)], isRun: [flag] },
      },
    },
    cooldown: {
      number: 5,
      doc: 'The name is granted to nobody until `untilAt`.',
      common: { ...OF_NAME, untilAt: UNTIL },
      rare: OF_USER,
      later: { 8: { isOfRun: [flag, 'True if a scheduled run caused it. It then does not block runs.'] } },
    },
    suspension: {
      number: 6,
      doc: 'An operator has closed the name: it is granted to nobody.',
      common: {
        ...OF_NAME,
        untilAt: [optional(NUMBER), 'The cluster time at which the suspension ends, if it is limited.'],
        note: [TEXT],
      },
      later: { 9: { by: [TEXT, "The label of the operator's session, with its user."] } },
    },
    storedResult: {
      number: 7,
      doc: 'The result of work that is done once. Later callers get it until `untilAt`.',
      common: {
        ...OF_NAME,
        untilAt: UNTIL,
        token: [NUMBER, 'The token of the claim that did the work.'],
        fingerprint: [TEXT],
        data: [TEXT],
      },
      rare: OF_USER,
      later: {
        7: {
          run: [NUMBER, 'The id of the run that stored the result, or 0 if there is none.'],
          description: [TEXT, 'Describes the work. It is kept only while the outcome is unknown.'],
        },
      },
    },
    members: { number: 8, common: { all: [list(MEMBER)] } },
    disks: { number: 9, common: { registered: [list(DISK)] } },
    interventions: { number: 10, common: { all: [list(INTERVENTION)] } },
    access: {
      number: 11,
      common: { revision: [NUMBER], policy: [POLICY] },
      later: { 8: { resultLimits: [optional(list(RESULT_LIMIT))] } },
    },
    waiterGroup: {
      number: 12,
      doc: 'A full group of waiters in the `GrantQueue`.',
      common: { id: [NUMBER, 'An id from the same counter as claim ids.'], claims: [list(NUMBER)] },
    },
    capacity: {
      number: 13,
      since: 4,
      doc: 'The capacity of a resized semaphore, which overrides the capacity in its claims.',
      common: { ...OF_NAME, permits: [NUMBER] },
    },
    revocations: { number: 14, since: 5, common: { revision: [NUMBER], all: [list(REVOCATION)] } },
    schedule: {
      number: 15,
      since: 8,
      common: { ...OF_NAME, ...SCHEDULE_FIELDS },
      later: LATER_SCHEDULE_FIELDS,
    },
  },
)
