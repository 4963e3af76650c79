import type { AcquireRequest } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { toCount } from '../../handles/claim-options.js'
import { assertKnown } from '../../known-options.js'
import { type LockOptions, toLockRequest } from './lock.js'

export interface LockAnyOptions
  extends Pick<
    LockOptions,
    'label' | 'owner' | 'lockDelayMs' | 'minHoldMs' | 'signal' | 'waitForRelease' | 'maxHoldMs'
  > {
  /** The most locks to take, up to 128; 1 by default. */
  readonly count?: number
}

/**
 * Returns a complete lock request, because the handles need all its fields. @throws RefusedError `INVALID` or
 * `LIMIT`
 */
export function toAnyRequest(
  names: readonly string[],
  options: LockAnyOptions,
): AcquireRequest & { count: number } {
  assertKnown(options, {
    count: true,
    label: true,
    owner: true,
    lockDelayMs: true,
    minHoldMs: true,
    signal: true,
    waitForRelease: true,
    maxHoldMs: true,
  })
  const { count = 1, ...others } = options
  return { ...toLockRequest(names, { ...others, ifAvailable: true }), count: toCount('count', count) }
}
