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
  doc: 'A deadline as it is recorded.',
  common: { at: [NUMBER, 'Cluster clock, milliseconds.'] },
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
  doc: 'What a claim has if it is a key. Its value is the data of the claim.',
  common: {
    key: [TEXT, 'See `KeyStep`, also for `isBinary`.'],
    createRevision: [NUMBER],
    modRevision: [NUMBER, 'The revision of the last put.'],
    version: [NUMBER, 'Counts the puts.'],
    isBinary: [flag],
  },
})

const MEMBER = struct('MemberAddresses', {
  doc: 'Where a member is reached.',
  common: {
    id: [NUMBER],
    peer: [TEXT, "'host:port' for the other nodes."],
    client: [TEXT, "'host:port' for clients."],
  },
})

const DISK = struct('RegisteredDisk', {
  doc: 'Which disk a node is on.',
  common: { node: [NUMBER], disk: [NUMBER] },
})

const INTERVENTION = struct('Intervention', {
  doc: 'Something that was done to a name by force, shown to operators.',
  common: {
    kind: [choice('steal', 'forceRelease', 'suspend', 'resume', 'settle')],
    name: [TEXT],
    token: [NUMBER, 'Of the claim that was ended; 0: of none.'],
    session: [NUMBER, 'That did it.'],
    note: [TEXT],
    at: [NUMBER, 'Cluster clock.'],
  },
})

const EVICTION = struct('Eviction', {
  doc: 'All holders of a name are to lose it whose token is not greater than this one.',
  common: {
    kind: [choice('steal', 'forceRelease')],
    name: [TEXT],
    upTo: [NUMBER],
    session: [NUMBER, 'That does it.'],
    note: [TEXT],
  },
})

const REVOCATION = struct('RevokedCertificates', {
  doc: 'See `Revocation` in the contract.',
  common: { selector: [TEXT], note: [TEXT] },
})

const OF_NAME = { id: [NUMBER, 'From the counter of claims.'], name: [TEXT] } as const
const OF_USER = { user: [TEXT, 'Whose claim has left it. It counts as one name in their quota.'] } as const
const UNTIL = [NUMBER, 'Cluster clock.'] as const

export const RECORD = union(
  'MachineRecord',
  'Record',
  'kind',
  'A part of the machine, as checkpoints have it.',
  {
    summary: {
      number: 1,
      doc: 'The counters of the machine, and what an entry has left to the next. Every checkpoint has one.',
      common: {
        format: [NUMBER, 'Of all records.'],
        level: [NUMBER, 'The feature level.'],
        at: [NUMBER, 'Cluster clock.'],
        digest: [NUMBER],
        nextSession: [NUMBER],
        nextClaim: [NUMBER],
        nextToken: [NUMBER],
        revision: [NUMBER],
        foundingId: [NUMBER, 'See `Founding`, as for the next.'],
        awaitedAfter: [NUMBER],
      },
      rare: {
        currentGroup: [list(NUMBER), 'Ids of claims: see `GrantQueue`.'],
        newestGroup: [list(NUMBER), 'Ids of claims.'],
        evictions: [list(EVICTION)],
        recheckedUpTo: [optional(TEXT), 'See `ClaimLifecycle`.'],
      },
      later: {
        2: { resultQuotaBytes: [NUMBER, 'See `ResultQuota.setting`.'] },
        5: { searchDebt: [NUMBER, 'See `Deadlocks.debt`.'] },
        8: { wallClock: [optional(MOMENT), 'See `WallClock`, as for the next.'], wallClockTerm: [NUMBER] },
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
        ended: [choice('', 'expired', 'closed'), "'': its end has not been reported."],
        principal: [inline(PRINCIPAL), 'That opened it.'],
      },
      later: {
        3: {
          use: [choice('client', 'adapter', 'lease', 'key', 'operator'), 'See `Session`.'],
          lease: [TEXT, "Its id if it is a lease; otherwise ''."],
        },
        8: { renewedAt: [NUMBER, 'See `Session`.'] },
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
      doc: 'The name is granted to nobody until then.',
      common: { ...OF_NAME, untilAt: UNTIL },
      rare: OF_USER,
      later: { 8: { isOfRun: [flag, 'A scheduled run has left it, so the next one passes it.'] } },
    },
    suspension: {
      number: 6,
      doc: 'An operator has closed the name: it is granted to nobody.',
      common: {
        ...OF_NAME,
        untilAt: [optional(NUMBER), 'Undefined: until an operator resumes the name.'],
        note: [TEXT],
      },
      later: { 9: { by: [TEXT, "The label of the operator's session, with its user."] } },
    },
    storedResult: {
      number: 7,
      doc: 'The result of work that is done once, for those who ask for the same work until then.',
      common: {
        ...OF_NAME,
        untilAt: UNTIL,
        token: [NUMBER, 'Of the claim under which the work was done.'],
        fingerprint: [TEXT],
        data: [TEXT],
      },
      rare: OF_USER,
      later: {
        7: {
          run: [NUMBER, 'The run that has left it; 0: none.'],
          description: [TEXT, 'It is kept only while the outcome is unknown.'],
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
      doc: 'See `GrantQueue`.',
      common: { id: [NUMBER, 'From the counter of claims.'], claims: [list(NUMBER)] },
    },
    capacity: {
      number: 13,
      since: 4,
      doc: 'The semaphore was resized: it has this many permits, whatever its claims give.',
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
