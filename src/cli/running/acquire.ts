import { quote } from '../../client/errors.js'
import { type Keeper, LockkeeperError, LockTimeoutError } from '../../client/index.js'
import { CliError, EXIT } from '../exit-codes.js'
import { formatDuration } from '../printing/durations.js'
import { blockingReason } from '../printing/name.js'
import type { CliSession } from './session.js'

/** Waits for what `request` acquires. After a timeout, the error says what blocks the names. */
export async function acquire<T>(
  { keeper, waiting }: Pick<CliSession, 'keeper' | 'waiting'>,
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
    const reasons = await Promise.all(names.map((name) => reasonFor(keeper, name)))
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

/** As of now, which may differ from what it was at the timeout; '' if there is no reason any more, or none is known. */
async function reasonFor(keeper: Keeper, name: string): Promise<string> {
  try {
    const reason = blockingReason(await keeper.get(name))
    return reason === undefined ? '' : `"${name}" ${reason}`
  } catch (error) {
    if (error instanceof LockkeeperError) return ''
    throw error
  }
}
