import { setTimeout } from 'node:timers/promises'
import { quote } from '../../client/errors.js'
import {
  type Keeper,
  LockkeeperError,
  LockTimeoutError,
  type NameInfo,
  outcomeOf,
} from '../../client/index.js'
import { isOutage } from '../../client/primitives/repeat.js'
import { Cadence } from '../../client/time/cadence.js'
import { systemClock } from '../../platform/clock.js'
import { CliError, EXIT, SkippedError } from '../exit-codes.js'
import { printInBackground } from '../printing/background.js'
import { formatDuration } from '../printing/durations.js'
import { blockingReason } from '../printing/name.js'
import type { CliSession } from './session.js'

/**
 * The pause before queueing again after an outage. It is short, because the failed attempt already took time.
 */
const OUTAGE_PAUSE_MS = 250
const REPORT_BASE_MS = 5_000

type Waiter = Pick<CliSession, 'keeper' | 'waiting' | 'skipsQuietly' | 'waitsQuietly'>

/**
 * Waits for `request` to acquire the names, even across lost sessions. A timeout error says what blocks them.
 */
export async function acquire<T>(
  waiter: Waiter,
  names: readonly string[],
  request: (waiting: CliSession['waiting']) => Promise<T>,
): Promise<T> {
  const { keeper, waiting, skipsQuietly } = waiter
  let lastReport = ''
  const unsubscribe = keeper.onReport(({ topic, message }) => {
    if (topic === 'longWait') lastReport = `It was ${message}`
  })
  try {
    return await throughOutages(waiter, names, request)
  } catch (error) {
    if (!(error instanceof LockTimeoutError)) throw error
    const states = await statesOf(keeper, names)
    if (skipsQuietly && areTaken(states)) throw new SkippedError()
    const reasons = states.map(reasonFor)
    if (reasons.join('') === '') reasons.push(lastReport)
    const message = [timeoutText(names, waiting.waitMs ?? 0), ...reasons.filter((reason) => reason !== '')]
    throw new CliError(EXIT.tempFail, message.join('. '))
  } finally {
    unsubscribe()
  }
}

/**
 * After an outage, queues again for the rest of the wait. Never repeats a request whose work may have begun.
 */
async function throughOutages<T>(
  { waiting, waitsQuietly }: Waiter,
  names: readonly string[],
  request: (waiting: CliSession['waiting']) => Promise<T>,
): Promise<T> {
  const { signal, waitMs } = waiting
  const endMs = systemClock.nowMs() + (waitMs ?? Number.POSITIVE_INFINITY)
  const reports = new Cadence(REPORT_BASE_MS)
  for (let rest = waiting; ;) {
    try {
      return await request(rest)
    } catch (error) {
      const leftMs = Math.floor(endMs - systemClock.nowMs()) - OUTAGE_PAUSE_MS
      if (leftMs <= 0 || !isOutage(error) || outcomeOf(error) !== 'notDone') throw error
      if (!waitsQuietly && reports.isDue(systemClock.nowMs()))
        printInBackground(`queueing again for ${quote(names)} after this error: ${(error as Error).message}`)
      await setTimeout(OUTAGE_PAUSE_MS, undefined, { signal }).catch(() => signal.throwIfAborted())
      if (waitMs !== undefined) rest = { signal, waitMs: leftMs }
    }
  }
}

function timeoutText(names: readonly string[], waitMs: number): string {
  const were = names.length === 1 ? 'was' : 'were'
  return `${quote(names)} ${were} not granted ${waitMs === 0 ? 'at once' : `within ${formatDuration(waitMs)}`}`
}

/** Reads the current state of each name, or undefined if it cannot be read. */
export function statesOf(keeper: Keeper, names: readonly string[]): Promise<(NameInfo | undefined)[]> {
  const unknown = (error: unknown): undefined => {
    if (!(error instanceof LockkeeperError)) throw error
  }
  return Promise.all(names.map((name) => keeper.get(name).catch(unknown)))
}

/** True if a name is held or in cooldown (as after `--min-hold`), and none is suspended or unreadable. */
export function areTaken(states: readonly (NameInfo | undefined)[]): boolean {
  return (
    states.every((state) => state !== undefined && state.suspension === undefined) &&
    states.some((state) => state!.holderCount > 0 || state!.cooldownLeftMs > 0)
  )
}

function reasonFor(state: NameInfo | undefined): string {
  const reason = state && blockingReason(state)
  return reason === undefined ? '' : `"${state!.name}" ${reason}`
}
