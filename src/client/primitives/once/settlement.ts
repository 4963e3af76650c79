/** A stored marker can't be changed, so what an operator has found out is stored under further names. See docs/reference/writing-a-client.md. */
import {
  type AcquireRequest,
  ClaimMode,
  type StoredResult,
} from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { KEY_SUFFIXES, SETTLEMENT_FINGERPRINT } from '../../../protocol/once-keys.js'
import type { ClientContext } from '../../session/context.js'
import { toAcquireRequest } from '../claim-options.js'
import { HeldClaim, releaseQuietly } from '../held.js'
import type { WaitOptions } from '../wait-options.js'

export type ResultName = Pick<AcquireRequest, 'names' | 'fingerprint'>

/** Has the result in place of the key: the operator's, or that of the work that has run again. */
export function settledName(key: string): ResultName {
  return { names: [key + KEY_SUFFIXES.settled], fingerprint: SETTLEMENT_FINGERPRINT }
}

/** Has a result if the work that has stored `(unknown)` with this token did nothing. */
export function notDoneName(key: string, token: number): ResultName {
  return { names: [key + KEY_SUFFIXES.notDone + token], fingerprint: SETTLEMENT_FINGERPRINT }
}

/** Needs no permission to read. After a failure it finds nothing, so the outcome stays unknown. */
export async function lookUp(
  context: ClientContext,
  { names, fingerprint }: ResultName,
  { signal }: Pick<WaitOptions, 'signal'>,
): Promise<StoredResult | undefined> {
  const options = { ifAvailable: true, ...(signal && { signal }) }
  try {
    const request = toAcquireRequest(names, options, { mode: ClaimMode.ONCE, fingerprint })
    const outcome = await context.acquire(HeldClaim, request, options)
    if (outcome.kind === 'held') await releaseQuietly(outcome.held)
    return outcome.kind === 'storedResult' ? outcome.result : undefined
  } catch {
    return undefined
  }
}
