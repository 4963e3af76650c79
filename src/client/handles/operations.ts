import type { FinishRequest, ReleaseRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation, OperationResponse } from '../../protocol/operations.js'
import type { RefusedError } from '../errors.js'

/** Placeholders for the session, slot and seq of an operation. A stream sends these outside the operation. */
export const UNNUMBERED = { session: undefined, slot: 0, seq: 0 } as const

/** What a release does in addition to granting the names to the next in the queue. */
export interface ReleaseEffects extends Partial<Pick<ReleaseRequest, 'successor' | 'cooldownMs'>> {
  /** If set, this request is sent instead of a release, and records the outcome of the claim's work. */
  readonly finish?: FinishRequest
}

export function releaseOf(
  token: number,
  { successor = 0, cooldownMs = 0, finish }: ReleaseEffects = {},
): Operation {
  if (finish !== undefined) return { $case: 'finish', value: finish }
  return {
    $case: 'release',
    value: { session: undefined, slot: 0, seq: 0, token, successor, cooldownMs, result: '', resultTtlMs: 0 },
  }
}

/** True if the cluster has recorded the outcome of a `finish` request. */
export function isRecorded(result: OperationResponse): boolean {
  return result.$case === 'finish' && result.value.recorded
}

/** Called when a request times out. `refusal` is the request's last transient refusal, if it was recent. */
export type OnLimit = (refusal: RefusedError | undefined) => void
