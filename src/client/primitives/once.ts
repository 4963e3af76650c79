import { type AcquireRequest, ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Duration } from '../durations.js'
import { LockLostError, RefusedError } from '../errors.js'
import { assertKnown } from '../known-options.js'
import { runInLockContext } from '../lock-context.js'
import { toKeptMs } from '../options.js'
import type { ClientContext } from '../session/context.js'
import type { AcquireOutcome } from './acquire.js'
import { toAcquireRequest } from './claim-options.js'
import { type Held, HeldClaim, releaseQuietly } from './held.js'
import type { Jsonified } from './jsonified.js'
import type { WaitOptions } from './wait-options.js'

export interface OnceOptions extends Pick<WaitOptions, 'waitMs' | 'signal'> {
  /** How long the result is stored for later callers; up to 31 days. */
  readonly ttl: Duration
  /**
   * Identifies the work, in at most 256 bytes: a digest of the request, for example. While the key is in use for other work, the call
   * is refused with `CONFLICT`.
   */
  readonly fingerprint?: string
  /** Shown to operators: what the key is needed for. */
  readonly label?: string
}

/**
 * Idempotent execution: runs `work` unless it has been done. The first caller runs it; callers that come meanwhile wait for the result,
 * and later ones get it until `ttl` has passed. The result is stored as JSON, at most 16 KiB. Every caller gets it as it was stored, the
 * first one too: a `Date` is a string for all of them.
 *
 * If `work` fails, its caller gets the error, and the next in the queue runs it. If the caller that runs it is lost, the next takes over
 * with a greater token: send it along with every write. So `work` may run several times, but not while its result is stored.
 *
 * Rejects with what `work` throws; with a `LockLostError` if the claim was lost before the result was stored; with a `RefusedError`
 * `LIMIT` if the result is too large (the work was done, but nothing is stored: the next caller runs it again); with a
 * `LockTimeoutError` after `waitMs`; otherwise as `keeper.lock()` does.
 */
export async function once<T>(
  context: ClientContext,
  key: string,
  work: (claim: Held) => T | Promise<T>,
  options: OnceOptions,
): Promise<Jsonified<T>> {
  assertKnown(options, { ttl: true, fingerprint: true, label: true, waitMs: true, signal: true })
  // The cluster would refuse it only when the work has been done.
  const resultTtlMs = toKeptMs('ttl', options.ttl)
  const request = toAcquireRequest(key, options, {
    mode: ClaimMode.ONCE,
    fingerprint: options.fingerprint ?? '',
  })
  const outcome = await acquireOnce(context, request, options)
  if (outcome.kind === 'storedResult') return fromData<T>(outcome.result.data)
  if (outcome.kind === 'unavailable')
    throw new RefusedError('INTERNAL', 'refused as unavailable, although it was to wait')
  const { held } = outcome
  try {
    const result = toData(await runInLockContext(held, work))
    // A keeper that was closed meanwhile has released the claim without the result.
    if (!held.signal.aborted && (await held.releaseWith({ result, resultTtlMs })) === 'released')
      return fromData<T>(result)
  } catch (error) {
    await releaseQuietly(held)
    throw error
  }
  throw LockLostError.of(held, 'before the result was stored, though the work had ended')
}

async function acquireOnce(
  context: ClientContext,
  request: AcquireRequest,
  options: OnceOptions,
): Promise<AcquireOutcome<HeldClaim>> {
  for (;;) {
    try {
      return await context.acquire(HeldClaim, request, options)
    } catch (error) {
      // There was a stored result, the reply got lost, and the result's TTL passed before the request was repeated.
      if (!(error instanceof RefusedError) || error.code !== 'STALE_REQUEST') throw error
    }
  }
}

/** The cluster takes U+FFFD for broken text; JSON has another way to write it. `undefined` is not JSON, and becomes ''. */
function toData(result: unknown): string {
  return JSON.stringify(result)?.replaceAll('\ufffd', '\\ufffd') ?? ''
}

function fromData<T>(data: string): Jsonified<T> {
  return (data === '' ? undefined : JSON.parse(data)) as Jsonified<T>
}
