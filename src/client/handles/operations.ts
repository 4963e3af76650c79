import type { FinishRequest, ReleaseRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation, OperationResponse } from '../../protocol/operations.js'
import type { RefusedError } from '../errors.js'

/** In a stream, the numbers of a request are next to the operation, not in it. */
export const UNNUMBERED = { session: undefined, slot: 0, seq: 0 } as const

/** What a release does in addition to granting the names to the next in the queue. */
export interface ReleaseEffects extends Partial<Pick<ReleaseRequest, 'successor' | 'cooldownMs'>> {
  /** The claim is for work that is done once, and this request ends it. */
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

/** False also for the reply that a closed session makes up. */
export function isRecorded(result: OperationResponse): boolean {
  return result.$case === 'finish' && result.value.recorded
}

/** Gets the refusal if the nodes that were tried last could not serve the request. */
export type OnLimit = (refusal: RefusedError | undefined) => void
