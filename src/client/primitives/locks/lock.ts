import { type AcquireRequest, ClaimMode } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { KeeperClosedError, LockLostError, LockTimeoutError, RefusedError } from '../../errors.js'
import {
  CLAIM_OPTIONS,
  type ClaimOptions,
  type ScopeOptions,
  toAcquireRequest,
} from '../../handles/claim-options.js'
import type { ExportedLock, ExportOptions } from '../../handles/exported-lock.js'
import type { Held } from '../../handles/held.js'
import { HeldClaim, releaseQuietly } from '../../handles/held-claim.js'
import { runInLockContext } from '../../handles/lock-context.js'
import { UNNUMBERED } from '../../handles/operations.js'
import type { WaitOptions } from '../../handles/wait-options.js'
import { assertKnown } from '../../known-options.js'
import { thrownByWork, withOutcome } from '../../outcome.js'
import { acquire, heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'

export interface LockOptions extends ClaimOptions, ScopeOptions {
  /** Several clients can hold a `shared` lock at once, like a read lock. `exclusive` by default. */
  readonly mode?: 'exclusive' | 'shared'
  /**
   * If the owner already holds the names, it acquires the same claim again, with the same token. Needs an
   * `owner`.
   */
  readonly reentrant?: boolean
  /** Takes the names from their holders, who get a `LockLostError`, and goes to the front of the queue. */
  readonly steal?: boolean
  /**
   * If this holder is lost, nobody is granted the names for this long, in ms, so that its work in progress
   * can end.
   */
  readonly lockDelayMs?: number
  /**
   * Keeps the names from being granted again until this long after the grant, in ms, even if the lock ends
   * earlier. It applies to this client too.
   */
  readonly minHoldMs?: number
}

export type WaitingLockOptions = Omit<LockOptions, 'ifAvailable'>

export const LOCK_OPTIONS = {
  ...CLAIM_OPTIONS,
  data: true,
  mode: true,
  reentrant: true,
  steal: true,
  lockDelayMs: true,
  minHoldMs: true,
  waitForRelease: true,
  maxHoldMs: true,
} as const

/** A lock that was granted to this program. */
export interface Lock extends Held {
  /**
   * Makes the lock shared, with the same token. Rejects with a `RefusedError` unless the lock is exclusive.
   */
  downgrade(): Promise<void>
  /**
   * Moves to the front of the queue, waits until nobody else shares the names, and resolves with an exclusive
   * lock. This handle then becomes `released`. Rejects with a `DeadlockError` if another holder is already
   * waiting to upgrade.
   *
   * If the cluster refuses the upgrade or times it out, this lock is held as before. If the signal is aborted
   * or no node replies, this lock is released, because the upgrade may already have replaced it.
   */
  upgrade(options?: UpgradeOptions): Promise<Lock>
  /**
   * Gives the lock up for another process to `adopt()`. Nobody else is granted it meanwhile, even if this
   * process ends. This handle becomes `released`. Needs the permission to read the name.
   *
   * Rejects with a `RefusedError` `INVALID` for a lock that is shared, reentrant or has `minHoldMs`. It may
   * also reject with another `RefusedError`, a `LockLostError`, or a `ConnectError` after `connectTimeoutMs`.
   * `state` then shows whether this program still holds the lock.
   */
  export(options?: ExportOptions): Promise<ExportedLock>
}

export interface UpgradeOptions extends Pick<WaitOptions, 'waitMs' | 'signal'> {
  readonly label?: string
}

export class HeldLock extends HeldClaim implements Lock {
  export(options: ExportOptions = {}): Promise<ExportedLock> {
    return this.session.keeper.export(this, this.request, options)
  }

  async downgrade(): Promise<void> {
    this.assertHeld()
    await this.session.perform({ $case: 'downgrade', value: { ...UNNUMBERED, token: this.token } })
  }

  async upgrade(options: UpgradeOptions = {}): Promise<Lock> {
    assertKnown(options, { waitMs: true, signal: true, label: true })
    this.assertHeld()
    const { data, owner, priority, lockDelayMs, minHoldMs, waitForRelease = true } = this.request
    const kind = { upgradeToken: this.token, lockDelayMs, minHoldMs }
    const request = toAcquireRequest(this.names, { ...options, data, owner, priority, waitForRelease }, kind)
    if (this.request.maxHoldMs !== undefined) request.maxHoldMs = this.request.maxHoldMs
    const onCancelled = (): void => void this.release()
    return heldOf(await acquire(this.session, HeldLock, request, options, onCancelled))!
  }
}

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

export async function tryLock(
  context: ClientContext,
  names: string | readonly string[],
  options: WaitingLockOptions,
): Promise<Lock | null> {
  const request = toLockRequest(names, options)
  request.ifAvailable = request.waitMs === 0
  try {
    return heldOf(await context.acquire(HeldLock, request, { ...options, ifAvailable: true }))
  } catch (error) {
    // `waitMs` has passed by our own clock, which also counts as unavailable.
    if (error instanceof LockTimeoutError) return null
    throw error
  }
}

/** Refuses `ifAvailable` for calls that cannot return null. */
export function assertWaits({ ifAvailable }: LockOptions): void {
  if (ifAvailable)
    throw new RefusedError('INVALID', 'this call does not take ifAvailable; give waitMs: 0, or use tryLock()')
}

export async function waitForLock(
  context: ClientContext,
  names: string | readonly string[],
  options: LockOptions,
): Promise<Lock> {
  const request = toLockRequest(names, options)
  assertWaits(options)
  return heldOf(await context.acquire(HeldLock, request, options))!
}

/** See `Keeper.withLock()`. `onReleasing` is called in the same turn of the event loop as the release. */
export async function runAndRelease<T>(
  lock: Lock,
  work: (lock: Lock) => T | Promise<T>,
  onReleasing?: () => void,
): Promise<T> {
  // The keeper may have been closed since the grant.
  if (lock instanceof HeldClaim && lock.isAbortedByClose) {
    await releaseQuietly(lock)
    throw new KeeperClosedError()
  }
  let result: T
  try {
    result = await runInLockContext(lock, work)
  } catch (error) {
    await Promise.all([releaseQuietly(lock), onReleasing?.()])
    throw thrownByWork(error)
  }
  // Detect a keeper that closed during the work. The work's own release also gives `released`, but does not
  // abort the signal.
  const wasAborted = lock.state === 'released' && lock.signal.aborted
  const isQueued = lock instanceof HeldClaim && lock.queueRelease()
  const releasing = lock.release()
  onReleasing?.()
  if (isQueued) return result
  const release = await releasing.catch((error: unknown) => {
    throw withOutcome(error, 'done', result)
  })
  if (release === 'released' && !wasAborted) return result
  if (release === 'released' && lock instanceof HeldClaim && lock.handleState !== 'cutOff')
    throw LockLostError.afterAbort(lock, result)
  throw LockLostError.afterWork(lock, 'before its release was confirmed, though the work had ended', result)
}
