/**
 * Maps feature levels to rules. No other file of the machine compares levels. The rules of a released level
 * never change.
 */

import { lacksId } from '../protocol/schema/work-keys.js'
import { LEFTOVERS } from './backlog/leftovers.js'
import { FeatureLevelError } from './cluster/feature-level.js'
import type { Command } from './commands/command.js'
import { COMMAND_LEVELS } from './commands/generated.js'
import { RESERVED_ROOM } from './names/result-quota.js'
import * as level1 from './old-levels/backlog.js'
import { lacksIdAtLevel7 } from './old-levels/missing-id.js'
import { OLD_HOSTS } from './old-levels/old-hosts.js'
import type { Rules } from './rules.js'

const COMMANDS = Object.keys(COMMAND_LEVELS) as Command['op'][]

export function rulesAt(level: number): Rules {
  return {
    level,
    missingCommands: new Set(COMMANDS.filter((op) => level < COMMAND_LEVELS[op])),
    backlogOrder: level >= 2 ? 'smallestFirst' : 'byArrival',
    leftovers: level >= 2 ? LEFTOVERS : level1.LEFTOVERS,
    resultRoom: level >= 2 ? RESERVED_ROOM : level1.SHARED_ROOM,
    resultReachesAllWaiters: level >= 2,
    boundsGrantQueue: level >= 2,
    tokensAreRevisions: level >= 3,
    ownerMayRemoveKey: level >= 4,
    takeoverNeedsRead: level >= 4,
    allowsLongKeyTtls: level >= 4,
    searchesLongQueues: level >= 5,
    forgetsEndedGrants: level >= 5,
    allowsTokensFromClock: level >= 6,
    revokesOtherClusters: level >= 6,
    recordsWork: level >= 7,
    hasSchedules: level >= 8,
    sharesResultRoom: level >= 8,
    hasSteadySessions: level >= 8,
    lacksId: level >= 8 ? lacksId : lacksIdAtLevel7,
    recordsWhoSuspends: level >= 9,
    repeatGetsFullHour: level >= 9,
    atLeastCountsFromStart: level >= 9,
    remembersReplacedTime: level >= 9,
    lateTimeAwaitsRun: level >= 9,
    newExpressionTakesTime: level >= 9,
    shorterPeriodAppliesAtOnce: level >= 9,
    keepsClockDoubt: level >= 9,
    joinsSkippedTimes: level >= 9,
    recordsGivenBackRuns: level >= 9,
    runNowRepeatsFailedTime: level >= 9,
    runNowNeedsFreeName: level >= 9,
    runNowPrefersCron: level >= 9,
    refusesAmbiguousDays: level >= 9,
    oldHosts: level >= 9 ? undefined : OLD_HOSTS,
  }
}

/**
 * Returns the rules for the higher of the two levels. Throws a `FeatureLevelError` if `level` exceeds
 * `levelMax`.
 */
export function raisedRules(rules: Rules, level: number, levelMax: number): Rules {
  if (level > levelMax) throw new FeatureLevelError(level, levelMax)
  return level > rules.level ? rulesAt(level) : rules
}
