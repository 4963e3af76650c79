import { flag, integer, list, struct, text } from '../../protocol/schema/kinds.js'
import { LIMITS } from '../commands/limits.js'

const DURATION_MS = integer(0, LIMITS.nameAttributeMsMax)
export const WALL_MS = integer(0, Number.MAX_SAFE_INTEGER)

export const OFFER = struct('Offer', {
  doc: 'A host offers to run a scheduled job. Without `cron` and `everyMs`, it has its own scheduler, and wants to begin now.',
  common: {
    run: [integer(1, Number.MAX_SAFE_INTEGER), 'Drawn at random by the client. No view shows it.'],
    cron: [
      text(LIMITS.cronBytesMax),
      'The machine never reads it, because nodes may have different tables of zones.',
    ],
    timeZone: [text(LIMITS.timeZoneBytesMax)],
    everyMs: [DURATION_MS],
    atLeastMs: [DURATION_MS],
    queues: [flag, 'A run that cannot begin at its time waits, and is not skipped.'],
    repeatable: [flag, 'If its run is interrupted, it is pending again.'],
  },
})

export const ADVANCE = struct('ScheduleAdvance', {
  doc: 'The leader has found that something is to be done for a schedule.',
  common: { name: [text(LIMITS.nameBytesMax, 1)] },
  rare: {
    dueMs: [WALL_MS, 'The latest time of its cron expressions that has come; 0: none.'],
    times: [
      list(text(LIMITS.cronBytesMax + 1 + LIMITS.timeZoneBytesMax), 0, LIMITS.timesPerScheduleMax),
      'The keys of the expressions that name this time: see `timeKeyOf`.',
    ],
    firstMissedMs: [
      WALL_MS,
      'The first of the earlier times that have come since the last due time; 0: none.',
    ],
    lastMissedMs: [WALL_MS],
    isAbandoned: [flag, 'Three of its periods have passed without a host.'],
  },
})
