import { backoffMs } from '../../../platform/backoff.js'
import { pause } from '../../../platform/pause.js'
import type { AcquireRequest, StoredResult } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { RETAKE_PRIORITY } from '../../../protocol/once-keys.js'
import { LockkeeperError, RefusedError } from '../../errors.js'
import type { ClientContext } from '../../session/context.js'
import type { ScopedRequest } from '../claim-options.js'
import { HeldClaim, releaseQuietly } from '../held.js'
import type { WaitOptions } from '../wait-options.js'

type Turn = { readonly held: HeldClaim; readonly stored?: never } | { readonly stored: StoredResult }

/** The data of the claim, by which a node tells work from a look-up. */
const RESERVATION = '(running)'
const RETRY_FIRST_MS = 100
const RETRY_MAX_MS = 5_000

/** Waits until the key is granted with room for a marker, or has a stored result. Rejects as `keeper.lock()` does. */
export async function takeTurn(
  context: ClientContext,
  request: AcquireRequest,
  waiting: Pick<WaitOptions, 'signal'>,
): Promise<Turn> {
  try {
    return await acquireKey(context, { ...request, data: RESERVATION }, waiting)
  } catch (error) {
    if (!hasCode(error, 'LIMIT')) throw error
    // A result that is already stored needs no room.
    const turn = await acquireKey(context, { ...request, lockDelayMs: 0 }, waiting)
    if (turn.stored !== undefined) return turn
    await releaseQuietly(turn.held)
    throw error
  }
}

/**
 * Releases the key and stores `data` for it, or a marker if there is no room. It keeps trying through outages and refusals, until the
 * keeper is closed or the result would have expired. Resolves with false then, or if another holder has stored its result first.
 *
 * If the claim is lost, this queues for the key again, ahead of all callers. The lock delay keeps them out meanwhile.
 */
export async function storeResult(
  context: ClientContext,
  request: AcquireRequest,
  first: HeldClaim,
  data: string,
  ttlMs: number,
): Promise<boolean> {
  const { clock, random } = context
  const { closed } = context.shutdown
  const again: ScopedRequest = {
    ...request,
    priority: RETAKE_PRIORITY,
    waitMs: 0,
    ifAvailable: false,
    purpose: 'record',
  }
  const untilMs = clock.nowMs() + ttlMs + request.lockDelayMs
  const tokens = new Set([first.token])
  let held = first
  let failures = 0
  do {
    const beganMs = clock.nowMs()
    try {
      if ((held.signal.aborted || held.state === 'released') && held.handleState !== 'kept') {
        const turn = await acquireKey(context, again, {})
        // The token is one of ours if only the reply to the release was lost.
        if (turn.stored !== undefined) return tokens.has(turn.stored.token)
        held = turn.held
        tokens.add(held.token)
      }
      if ((await held.releaseWith({ result: data, resultTtlMs: ttlMs })) === 'released') return true
    } catch (error) {
      if (hasCode(error, 'CONFLICT')) break
      // A failed connection has taken its time. Without a pause, this request is the first one of the next session.
      const isOutage = hasCode(error, 'NOT_CONNECTED') || hasCode(error, 'SESSION_LOST')
      if (isOutage && clock.nowMs() - beganMs >= RETRY_FIRST_MS) continue
      await pause(clock, backoffMs(failures++, RETRY_FIRST_MS, RETRY_MAX_MS, random), closed)
    }
  } while (!closed.aborted && clock.nowMs() < untilMs)
  await releaseQuietly(held)
  return false
}

async function acquireKey(
  context: ClientContext,
  request: AcquireRequest,
  waiting: Pick<WaitOptions, 'signal'>,
): Promise<Turn> {
  for (let failures = 0; ; failures++) {
    try {
      const outcome = await context.acquire(HeldClaim, request, waiting)
      if (outcome.kind === 'held') return { held: outcome.held }
      if (outcome.kind === 'storedResult') return { stored: outcome.result }
      throw new RefusedError('INTERNAL', 'refused as unavailable, although it was to wait')
    } catch (error) {
      // There was a stored result, the reply got lost, and the result's TTL passed before the request was repeated.
      if (!hasCode(error, 'STALE_REQUEST')) throw error
      const pauseMs = backoffMs(failures, RETRY_FIRST_MS, RETRY_MAX_MS, context.random)
      if (failures > 0) await pause(context.clock, pauseMs, waiting.signal ?? context.shutdown.closed)
    }
  }
}

function hasCode(error: unknown, code: LockkeeperError['code']): boolean {
  return error instanceof LockkeeperError && error.code === code
}
