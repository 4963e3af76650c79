/**
 * The parts of records that belong to schedules: see `records/definitions.ts`. Times that end in `Ms` are by
 * the wall clock.
 */
import { choice, flag, integer, list, optional, struct, text } from '../../protocol/schema/kinds.js'

const NUMBER = integer(0, Number.MAX_SAFE_INTEGER)
const TEXT = text()

export const MOMENT = struct('Moment', {
  doc: 'A moment by both clocks.',
  common: { wallMs: [NUMBER], at: [NUMBER] },
  later: {
    9: {
      doubtMs: [
        NUMBER,
        'The true time may be this much later than `wallMs`, because the clocks had no majority.',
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
    since: [MOMENT, 'Earlier times are not due.'],
  },
})

const PENDING = struct('PendingRun', {
  doc: 'A run that is due, and has not begun.',
  common: {
    dueMs: [NUMBER, '0 for a period.'],
    sinceMs: [NUMBER, 'When it became due, or pending again.'],
    times: [list(TEXT), 'The keys of the times whose hosts may run it. Without any, all hosts may.'],
    untilMs: [NUMBER, 'It is skipped then, unless it is held up; 0: never.'],
    waits: [flag, 'An obstacle holds it up, whatever the policy says.'],
    isManual: [flag],
    isRepeat: [flag],
    notBeforeAt: [NUMBER, 'A repeat waits until this cluster time for a late outcome.'],
    obstacle: [REASON, 'What holds it up.'],
    heldUpSinceMs: [NUMBER],
  },
  later: {
    9: {
      awaitsAtLeast: [flag, 'This repeat waits until `atLeastMs` have passed since the lost run began.'],
      wasReplaced: [flag, 'When the schedule last had a host, none of its hosts offered this time.'],
      awaitsRunUntilAt: [NUMBER, 'A late time waits until this cluster time for the run in progress to end.'],
    },
  },
})

const BEGUN = struct('BegunRun', {
  doc: 'The run that has begun last.',
  common: {
    claim: [NUMBER, '0 once it has ended.'],
    run: [NUMBER],
    token: [NUMBER],
    host: [TEXT],
    user: [TEXT],
    start: [MOMENT],
    time: [TEXT, 'The key of the time that its host offers.'],
    everyMs: [NUMBER],
    repeatable: [flag],
    pending: [optional(PENDING), 'What it was before; undefined if its host has its own scheduler.'],
  },
})

const ENDED = struct('EndedRun', {
  doc: 'A run that has ended, or was skipped.',
  common: {
    outcome: [choice('skipped', 'succeeded', 'failed', 'interrupted')],
    reason: [REASON],
    dueMs: [NUMBER],
    firstDueMs: [NUMBER, 'It stands for all times from then on; 0: only for `dueMs`.'],
    isManual: [flag],
    run: [NUMBER, 'Whoever knows it can still record the outcome; 0: nobody can.'],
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
  doc: 'A report that no host has had yet.',
  common: { ...REPORT_FIELDS, notBeforeAt: [NUMBER] },
})

const RESERVATION = struct('RunReservation', {
  doc: 'This offer was told to ask again, and no other is until then.',
  common: { claim: [NUMBER], untilAt: [NUMBER] },
})

const PERIOD = struct('CurrentPeriod', { common: { start: [MOMENT], lengthMs: [NUMBER] } })

export const SCHEDULE_FIELDS = {
  user: [TEXT, 'It counts as one name in the quota of the user who has offered first.'],
  times: [list(TIME)],
  atLeastMs: [NUMBER],
  queues: [flag],
  lastDueMs: [NUMBER, 'No time up to this one becomes due again.'],
  period: [optional(PERIOD)],
  pending: [optional(PENDING)],
  reservation: [optional(RESERVATION)],
  isOpenToAll: [
    flag,
    'The next host that asks begins a run, because one has been delayed since the last start.',
  ],
  begun: [optional(BEGUN)],
  runs: [list(ENDED), 'The newest is the last.'],
  reports: [list(REPORT), 'The newest one about each matter.'],
  isClockReported: [flag, 'A report has said that `lastDueMs` lies in the future.'],
  hasFailed: [flag, 'The last run that has ended has failed or was interrupted.'],
  lastSuccessMs: [NUMBER],
  owedSinceMs: [NUMBER, 'The first time since the last start that should have had a run; 0: none.'],
  activeAt: [NUMBER, 'When it last had a host or a run, by the cluster clock.'],
  restoredAt: [optional(NUMBER), 'The old cluster may have run the times up to this cluster time.'],
  heldKeys: [
    list(TEXT),
    'Old hosts wait for these keys of the running and the pending time: see `old-levels/old-hosts.ts`.',
  ],
} as const

export const LATER_SCHEDULE_FIELDS = {
  9: {
    afterRepeat: [
      optional(PENDING),
      'A late time that is pending again once the repeat of an earlier one is not.',
    ],
  },
} as const
