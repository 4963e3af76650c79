import { quote } from '../../client/errors.js'
import { type Keeper, LockkeeperError, LockTimeoutError, type NameInfo } from '../../client/index.js'
import { CliError, EXIT, SkippedError } from '../exit-codes.js'
import { formatDuration } from '../printing/durations.js'
import { blockingReason } from '../printing/name.js'
import type { CliSession } from './session.js'

/** Waits for what `request` acquires. After a timeout, the error says what blocks the names. */
export async function acquire<T>(
  { keeper, waiting, skipsQuietly }: Pick<CliSession, 'keeper' | 'waiting' | 'skipsQuietly'>,
  names: readonly string[],
  request: (waiting: CliSession['waiting']) => Promise<T>,
): Promise<T> {
  let lastReport = ''
  const unsubscribe = keeper.onReport(({ topic, message }) => {
    if (topic === 'longWait') lastReport = `It was ${message}`
  })
  try {
    return await request(waiting)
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

function timeoutText(names: readonly string[], waitMs: number): string {
  const were = names.length === 1 ? 'was' : 'were'
  return `${quote(names)} ${were} not granted ${waitMs === 0 ? 'at once' : `within ${formatDuration(waitMs)}`}`
}

/** These may differ from the states at the timeout. A state that cannot be read is undefined. */
export function statesOf(keeper: Keeper, names: readonly string[]): Promise<(NameInfo | undefined)[]> {
  const unknown = (error: unknown): undefined => {
    if (!(error instanceof LockkeeperError)) throw error
  }
  return Promise.all(names.map((name) => keeper.get(name).catch(unknown)))
}

/** Returns true if other holders explain why the names were not granted. A minimum hold shows as a cooldown. */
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
