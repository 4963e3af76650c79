import type { Command, Offer, RequestId, ScheduleAdvance } from '../../../src/machine/commands/command.js'
import { acquire } from './commands.js'

const HOURLY = { cron: '0 * * * *', timeZone: 'UTC' }

export function offer(request: RequestId, name: string, chosen: Partial<Offer> = {}): Command {
  const usual = { run: 1, ...HOURLY, everyMs: 0, atLeastMs: 0, queues: false, repeatable: false }
  return acquire(request.session, {
    ...request,
    names: [name],
    waitMs: undefined,
    offer: { ...usual, ...chosen },
  })
}

/** What a leader proposes for hourly schedules. Without `dueMs`, no time has come. */
export function advance(
  wallMs: number,
  names: readonly string[],
  found: Partial<ScheduleAdvance> = {},
): Command {
  const times = found.dueMs === undefined ? [] : [`${HOURLY.cron} ${HOURLY.timeZone}`]
  const usual = { dueMs: 0, times, firstMissedMs: 0, lastMissedMs: 0, isAbandoned: false }
  return {
    op: 'advanceSchedules',
    wallMs,
    doubtMs: 0,
    schedules: names.map((name) => ({ name, ...usual, ...found })),
  }
}

export function finishRun(request: RequestId, name: string, failed = false): Command {
  const unused = {
    ttlMs: 0,
    afterSession: 0,
    repeatable: false,
    fingerprint: '',
    notDone: false,
    dropsResult: false,
  }
  return { op: 'finish', ...request, ...unused, name, run: 1, result: '', failed, exitCode: undefined }
}
