/**
 * The parts of records that belong to schedules: see `records/definitions.ts`. Times that end in `Ms` are by
 * the wall clock.
 */
import { choice, flag, integer, list, optional, struct, text } from '../../protocol/schema/kinds.js'

const NUMBER = integer(0, Number.MAX_SAFE_INTEGER)
const TEXT = text()

export const MOMENT = struct('Moment', {
  doc: 'One instant, in both wall-clock time and cluster time.',
  common: { wallMs: [NUMBER], at: [NUMBER] },
  later: {
    9: {
      doubtMs: [
        NUMBER,
        'The true time may be this much later than `wallMs`, because no majority of clocks agreed.',
      ],
    },
  },
})

const REASON = choice(
  '',
  'suspended',
  'running',
  'held',
  'atLeast',
  'oldHost',
  'clockSetBack',
  'noHost',
  'late',
  'superseded',
  'missed',
  'dropped',
  'restored',
  'lost',
  'released',
  'forced',
  'givenBack',
)

const TIME = struct('OfferedTime', {
  doc: 'A cron expression with its zone, or a period.',
  common: {
    cron: [TEXT],
    timeZone: [TEXT],
    everyMs: [NUMBER],
    since: [MOMENT, 'Times before this moment never become due.'],
  },
})

const PENDING = struct('PendingRun', {
  doc: 'A run that is due, and has not begun.',
  common: {
    dueMs: [NUMBER, 'The due time, or 0 for a periodic run.'],
    sinceMs: [NUMBER, 'When the run became due, or became pending again.'],
    times: [list(TEXT), 'Only hosts that offer one of these time keys may begin the run. If empty, all may.'],
    untilMs: [NUMBER, 'When the run is skipped as too late, unless it is held up. 0 means never.'],
    waits: [flag, 'If true, the run waits out an obstacle even if the schedule does not queue late runs.'],
    isManual: [flag],
    isRepeat: [flag],
    notBeforeAt: [NUMBER, 'A repeated run waits until this cluster time, in case an outcome arrives late.'],
    obstacle: [REASON, "What is holding up the run, or ''."],
    heldUpSinceMs: [NUMBER],
  },
  later: {
    9: {
      awaitsAtLeast: [flag, "If true, this repeat waits until `atLeastMs` after the lost run's start."],
      wasReplaced: [flag, 'True if, when the schedule last had hosts, none of them offered this time.'],
      awaitsRunUntilAt: [NUMBER, 'A late run waits until this cluster time for the current run to end.'],
    },
  },
})

const BEGUN = struct('BegunRun', {
  doc: 'The most recently started run.',
  common: {
    claim: [NUMBER, "The id of the run's claim, or 0 once the run has ended."],
    run: [NUMBER],
    token: [NUMBER],
    host: [TEXT],
    user: [TEXT],
    start: [MOMENT],
    time: [TEXT, "The key of the expression or period that the run's host offers."],
    everyMs: [NUMBER],
    repeatable: [flag],
    pending: [optional(PENDING), 'The pending run that was started, unless the host schedules itself.'],
  },
})

const ENDED = struct('EndedRun', {
  doc: 'A run that has ended, or was skipped.',
  common: {
    outcome: [choice('skipped', 'succeeded', 'failed', 'interrupted')],
    reason: [REASON],
    dueMs: [NUMBER],
    firstDueMs: [NUMBER, 'Unless this is 0, the entry covers all times from here to `dueMs`.'],
    isManual: [flag],
    run: [NUMBER, 'The run id with which the outcome can still be recorded, or 0 if it cannot.'],
    token: [NUMBER],
    host: [TEXT],
    user: [TEXT],
    startMs: [NUMBER],
    endMs: [NUMBER],
    message: [TEXT],
    exitCode: [optional(NUMBER)],
  },
})

export const REPORT_FIELDS = {
  about: [choice('skipped', 'interrupted', 'heldUp')],
  reason: [REASON],
  dueMs: [NUMBER],
} as const

const REPORT = struct('OwedReport', {
  doc: 'A report that has not been delivered to any host yet.',
  common: { ...REPORT_FIELDS, notBeforeAt: [NUMBER] },
})

const RESERVATION = struct('RunReservation', {
  doc: 'Reserves the pending run, until `untilAt`, for the offer that was told to ask again.',
  common: { claim: [NUMBER], untilAt: [NUMBER] },
})

const PERIOD = struct('CurrentPeriod', { common: { start: [MOMENT], lengthMs: [NUMBER] } })

export const SCHEDULE_FIELDS = {
  user: [TEXT, "The user who made the first offer. The schedule counts as one name in that user's quota."],
  times: [list(TIME)],
  atLeastMs: [NUMBER],
  queues: [flag],
  lastDueMs: [NUMBER, 'No time up to this one becomes due again.'],
  period: [optional(PERIOD)],
  pending: [optional(PENDING)],
  reservation: [optional(RESERVATION)],
  isOpenToAll: [
    flag,
    'If true, the next host that asks begins the run, because the start was already delayed once.',
  ],
  begun: [optional(BEGUN)],
  runs: [list(ENDED), 'The history of runs, oldest first.'],
  reports: [list(REPORT), 'The newest undelivered report of each kind.'],
  isClockReported: [flag, 'True once it has been reported that `lastDueMs` lies in the future.'],
  hasFailed: [flag, 'True if the last finished run failed or was interrupted.'],
  lastSuccessMs: [NUMBER],
  owedSinceMs: [NUMBER, 'The first time since the last start at which a run was due, or 0 if there is none.'],
  activeAt: [NUMBER, 'The cluster time at which the schedule last had a host or a run.'],
  restoredAt: [
    optional(NUMBER),
    'The cluster time of a restore. The old cluster may have run earlier times.',
  ],
  heldKeys: [
    list(TEXT),
    'Keys that keep old hosts from the running and the pending time: see `old-levels/old-hosts.ts`.',
  ],
} as const

export const LATER_SCHEDULE_FIELDS = {
  9: {
    afterRepeat: [
      optional(PENDING),
      'A late run that yielded to the repeat of an earlier run, and becomes pending again after it.',
    ],
  },
} as const
