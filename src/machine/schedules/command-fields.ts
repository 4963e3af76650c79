import { flag, integer, list, struct, text } from '../../protocol/schema/kinds.js'
import { LIMITS } from '../commands/limits.js'

const DURATION_MS = integer(0, LIMITS.nameAttributeMsMax)
export const WALL_MS = integer(0, Number.MAX_SAFE_INTEGER)

export const OFFER = struct('Offer', {
  doc: "A host's offer to run a job. Without `cron` and `everyMs`, it asks to run the job right now.",
  common: {
    run: [integer(1, Number.MAX_SAFE_INTEGER), 'A random id that the client draws. Reads never reveal it.'],
    cron: [
      text(LIMITS.cronBytesMax),
      "The machine never evaluates the expression, because nodes' time zone data may differ.",
    ],
    timeZone: [text(LIMITS.timeZoneBytesMax)],
    everyMs: [DURATION_MS],
    atLeastMs: [DURATION_MS],
    queues: [flag, 'If true, a run that cannot begin on time waits instead of being skipped.'],
    repeatable: [flag, 'If true, an interrupted run becomes pending again.'],
  },
})

export const ADVANCE = struct('ScheduleAdvance', {
  doc: 'The work that the leader has found to be due for one schedule.',
  common: { name: [text(LIMITS.nameBytesMax, 1)] },
  rare: {
    dueMs: [WALL_MS, "The latest due time of the schedule's cron expressions, or 0 if none is due."],
    times: [
      list(text(LIMITS.cronBytesMax + 1 + LIMITS.timeZoneBytesMax), 0, LIMITS.timesPerScheduleMax),
      'The keys of the expressions that match `dueMs`: see `timeKeyOf`.',
    ],
    firstMissedMs: [
      WALL_MS,
      'The first time that was missed between the previous due time and `dueMs`, or 0.',
    ],
    lastMissedMs: [WALL_MS],
    isAbandoned: [flag, "True if three of the schedule's periods have passed without a host."],
  },
})
