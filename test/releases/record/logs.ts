import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import fc from '../../support/fast-check.js'
import { keyEntriesWith } from '../../unit/machine/key-stories.js'
import { onceEntriesWith } from '../../unit/machine/once-stories.js'
import { poolEntriesWith } from '../../unit/machine/pool-stories.js'
import { scheduleEntriesWith } from '../../unit/machine/schedule-stories.js'
import { entries } from '../../unit/machine/stories.js'
import { type RecordedLogs, stateOf } from '../replay.js'
import { BUDGET_LOGS } from './budget-logs.js'
import { LogWriter } from './log-writer.js'

const RANDOM_LOGS = 60
const RANDOM_STORIES = {
  'random commands meet on few names': entries,
  'keys and claims meet on few names': keyEntriesWith(LIMITS.workMax),
  'free names are taken and semaphores are resized': poolEntriesWith(LIMITS.workMax),
  'runs and clients of 0.9.0 share a key': onceEntriesWith(LIMITS.workMax),
  'hosts, old hosts and operators meet on a schedule': scheduleEntriesWith(LIMITS.workMax),
}

/** Logs on the newest feature level of this build, with what applying them gives. */
export async function recordLogs(): Promise<RecordedLogs> {
  const random: RecordedLogs['logs'][number][] = []
  for (const [title, stories] of Object.entries(RANDOM_STORIES))
    for (const story of await fc.sample(fc.noBias(stories), { seed: 1, numRuns: RANDOM_LOGS }))
      random.push(
        recordLog(title, (log) => {
          for (const { at, commands } of story) log.append(commands, at - log.machine.at)
        }),
      )
  const budgets = Object.entries(BUDGET_LOGS).map(([title, write]) => recordLog(title, write))
  // Each node makes its own views, so their limits may change.
  const { pageMax, sessionsSkippedMax, namesSkippedMax, claimsShownMax, ...limits } = LIMITS
  return { level: FEATURE_LEVEL, limits, logs: [...random, ...budgets] }
}

function recordLog(title: string, write: (log: LogWriter) => void): RecordedLogs['logs'][number] {
  const log = new LogWriter()
  log.append([{ op: 'raiseFeatureLevel', level: FEATURE_LEVEL }])
  write(log)
  return { title, entries: log.entries, state: stateOf(log.machine) }
}
