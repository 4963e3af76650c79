import { type AcquireRequest, ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusedError } from '../errors.js'
import { assertKnown } from '../known-options.js'
import { UNNUMBERED } from '../session/requests.js'
import { acquire, heldOf } from './acquire.js'
import { CLAIM_OPTIONS, type ClaimOptions, toAcquireRequest } from './claim-options.js'
import { type Held, HeldClaim } from './held.js'
import type { WaitOptions } from './wait-options.js'

export interface LockOptions extends ClaimOptions {
  /** `shared` locks are held together, as readers do. `exclusive` by default. */
  readonly mode?: 'exclusive' | 'shared'
  /** If the owner holds the names already, that claim is held once more, with the same token. Needs an `owner`. */
  readonly reentrant?: boolean
  /** Takes the names from their holders, who get a `LockLostError`, and goes to the front of the queue. */
  readonly steal?: boolean
  /** If this holder is lost, nobody is granted the names for this long, in ms: time for its work in progress to end. */
  readonly lockDelayMs?: number
  /** If the lock ends early, nobody is granted its names, this client included, until this long after the grant, in ms. */
  readonly minHoldMs?: number
}

export const LOCK_OPTIONS = {
  ...CLAIM_OPTIONS,
  data: true,
  mode: true,
  reentrant: true,
  steal: true,
  lockDelayMs: true,
  minHoldMs: true,
} as const

/** A lock that was granted to this program. */
export interface Lock extends Held {
  /** Makes it shared, with the same token. Rejects with a `RefusedError` unless it is exclusive. */
  downgrade(): Promise<void>
  /**
   * Waits until nobody else shares the names, before all others in the queue, and resolves with an exclusive lock. This handle then
   * becomes `released`. If another holder waits to upgrade already, this one is refused with a `DeadlockError`.
   *
   * If the upgrade is refused, also with a `LockTimeoutError`, this lock is held as before. If the signal ends it, or no node replies,
   * this lock is released as well: it may have been replaced already.
   */
  upgrade(options?: UpgradeOptions): Promise<Lock>
}

export interface UpgradeOptions extends Pick<WaitOptions, 'waitMs' | 'signal'> {
  readonly label?: string
}

export class HeldLock extends HeldClaim implements Lock {
  async downgrade(): Promise<void> {
    this.assertHeld()
    await this.holder.perform({ $case: 'downgrade', value: { ...UNNUMBERED, token: this.token } })
  }

  async upgrade(options: UpgradeOptions = {}): Promise<Lock> {
    assertKnown(options, { waitMs: true, signal: true, label: true })
    this.assertHeld()
    const { data, owner, priority, lockDelayMs, minHoldMs } = this.request
    const kind = { upgradeToken: this.token, lockDelayMs, minHoldMs }
    const request = toAcquireRequest(this.names, { ...options, data, owner, priority }, kind)
    const onCancelled = (): void => void this.release()
    return heldOf(await acquire(this.holder, HeldLock, request, options, onCancelled))!
  }
}

/** @throws RefusedError `INVALID` for invalid options */
export function toLockRequest(names: string | readonly string[], options: LockOptions): AcquireRequest {
  assertKnown(options, LOCK_OPTIONS)
  const { mode = 'exclusive', reentrant = false, steal = false, lockDelayMs = 0, minHoldMs = 0 } = options
  if (mode !== 'exclusive' && mode !== 'shared')
    throw new RefusedError('INVALID', `the mode is '${mode}'; give 'exclusive' or 'shared'`)
  return toAcquireRequest(names, options, {
    mode: mode === 'shared' ? ClaimMode.SHARED : ClaimMode.EXCLUSIVE,
    reentrant,
    steal,
    lockDelayMs,
    minHoldMs,
  })
}
