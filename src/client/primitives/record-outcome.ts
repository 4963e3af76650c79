import { backoffMs } from '../../platform/backoff.js'
import { pause } from '../../platform/pause.js'
import type { FinishRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { LockkeeperError } from '../errors.js'
import type { ClientContext } from './context.js'

export const RETRY_FIRST_MS = 100
export const RETRY_MAX_MS = 5_000

interface Recording {
  /** How long to keep trying. */
  readonly limitMs: number
  /** Delays the request until this promise resolves. */
  readonly after?: Promise<unknown> | undefined
  readonly onFailure?: ((error: unknown) => void) | undefined
}

/**
 * Sends the outcome of work, and retries through outages and refusals until the keeper is closed. Resolves
 * with whether it was recorded, and never rejects. The first request is made synchronously, so that a closing
 * keeper still sends it.
 */
export async function recordOutcome(
  context: ClientContext,
  request: FinishRequest,
  { limitMs, after, onFailure }: Recording,
): Promise<boolean> {
  const { clock, random, shutdown } = context
  const untilMs = clock.nowMs() + limitMs
  let failures = 0
  do {
    const beganMs = clock.nowMs()
    try {
      return await context.finish(request, after)
    } catch (error) {
      if (!shutdown.closed.aborted) onFailure?.(error)
      if (hasCode(error, 'UNSUPPORTED') || hasCode(error, 'INVALID')) break
      // Retry a slow connection failure without a pause, so that this request is the first on the next
      // session.
      const isOutage = hasCode(error, 'NOT_CONNECTED') || hasCode(error, 'SESSION_LOST')
      if (isOutage && clock.nowMs() - beganMs >= RETRY_FIRST_MS) continue
      await pause(clock, backoffMs(failures++, RETRY_FIRST_MS, RETRY_MAX_MS, random), shutdown.closed)
    }
  } while (!shutdown.closed.aborted && clock.nowMs() < untilMs)
  return false
}

export function hasCode(error: unknown, code: LockkeeperError['code']): error is LockkeeperError {
  return error instanceof LockkeeperError && error.code === code
}
