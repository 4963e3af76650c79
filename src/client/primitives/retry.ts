import { backoffMs } from '../../platform/backoff.js'
import { pause } from '../../platform/pause.js'
import { shareClass } from '../copies.js'
import { type ErrorCode, LockkeeperError, quote } from '../errors.js'
import { toCount } from '../handles/claim-options.js'
import type { WaitOptions } from '../handles/wait-options.js'
import { toWholeMs } from '../options.js'
import type { ClaimInfo } from '../reading/info.js'
import { AnySignal } from '../time/any-signal.js'
import type { AcquireOutcome } from './acquire.js'
import type { ClientContext } from './context.js'

const RETRIED: ReadonlySet<ErrorCode> = new Set([
  'TIMEOUT',
  'SESSION_LOST',
  'NOT_CONNECTED',
  'NO_LEADER',
  'STOPPING',
  'BUSY',
])
const DELAY_FIRST_MS = 200
const DELAY_MS_MAX = 5_000

/**
 * All attempts that `retries` allows have failed. `cause` is the error of the last one, and `code` is its
 * code.
 */
export class RetriesExhaustedError extends LockkeeperError {
  override readonly name = 'RetriesExhaustedError'
  override readonly cause: LockkeeperError
  /** The number of failed attempts for each error code. */
  readonly attempts: ReadonlyMap<ErrorCode, number>
  /** One of the holders just after the last attempt. Undefined if there was none, or it could not be read. */
  readonly holder: ClaimInfo | undefined

  constructor(
    attempts: ReadonlyMap<ErrorCode, number>,
    tookMs: number,
    last: LockkeeperError,
    holder: ClaimInfo | undefined,
  ) {
    const tried = [...attempts].map(([code, count]) => `${count} × ${code}`).join(', ')
    const held = holder === undefined ? '' : `; ${holderText(holder)}`
    super(
      last.code,
      `gave up after ${Math.round(tookMs)} ms (${tried})${held}. The last attempt: ${last.message}`,
    )
    this.cause = last
    this.attempts = attempts
    this.holder = holder
  }
}
shareClass(RetriesExhaustedError, 'RetriesExhaustedError')

/** Repeats `attempt` while the names are taken or the cluster is unavailable: see `WaitOptions.retries`. */
export async function withRetries<H>(
  context: ClientContext,
  names: readonly string[],
  { retries, retryDelayMs = DELAY_FIRST_MS, signal }: WaitOptions,
  attempt: () => Promise<AcquireOutcome<H>>,
): Promise<AcquireOutcome<H>> {
  const { clock, random } = context
  const last = toCount('retries', retries)
  const delayMs = toWholeMs('retryDelayMs', retryDelayMs)
  const beganMs = clock.nowMs()
  const attempts = new Map<ErrorCode, number>()
  const count = (code: ErrorCode): unknown => attempts.set(code, (attempts.get(code) ?? 0) + 1)
  for (let n = 0; ; n++) {
    try {
      const outcome = await attempt()
      if (outcome.kind !== 'unavailable' || n === last) return outcome
      count('TIMEOUT')
    } catch (error) {
      if (signal?.aborted || !(error instanceof LockkeeperError) || !RETRIED.has(error.code)) throw error
      count(error.code)
      if (n === last)
        throw new RetriesExhaustedError(
          attempts,
          clock.nowMs() - beganMs,
          error,
          await blockerOf(context, names, error),
        )
    }
    using over = new AnySignal(signal, context.shutdown.closed)
    await pause(clock, backoffMs(n, delayMs, Math.max(delayMs, DELAY_MS_MAX), random), over.signal)
  }
}

async function blockerOf(
  context: ClientContext,
  names: readonly string[],
  { code }: LockkeeperError,
): Promise<ClaimInfo | undefined> {
  if (code !== 'TIMEOUT') return undefined
  try {
    for (const name of names) for await (const holder of context.claims(name, 'holders')) return holder
  } catch (error) {
    // Ignore the failure, because a client may be allowed to acquire a name but not to read it.
    if (!(error instanceof LockkeeperError)) throw error
  }
  return undefined
}

function holderText({ names, sessionLabel, sessionId, token, elapsedMs }: ClaimInfo): string {
  return `${sessionLabel || `session ${sessionId}`} has held ${quote(names)} for ${elapsedMs} ms (token ${token})`
}
