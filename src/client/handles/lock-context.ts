import { AsyncLocalStorage } from 'node:async_hooks'
import { shareValue } from '../copies.js'
import { LockkeeperError, quote } from '../errors.js'
import type { LockOrigin } from './claim-purpose.js'
import type { Held } from './held.js'
import { HeldClaim, REPORT_PROGRESS } from './held-claim.js'
import { assertNotLazy } from './lazy-results.js'

/** What work needs of the lock that protects it. Every handle has this. */
export type CurrentLock = Pick<Held, 'name' | 'names' | 'token' | 'signal' | 'assertHeld'>

/** A plain object for the lock, which can be spread and destructured, and cannot release it. */
export function toCurrentLock(lock: CurrentLock, signal = lock.signal): CurrentLock {
  const { name, names, token } = lock
  const progress = { [REPORT_PROGRESS]: () => restartLimit(lock) }
  return { name, names, token, signal, assertHeld: () => lock.assertHeld(), ...progress }
}

function restartLimit(lock: CurrentLock & { [REPORT_PROGRESS]?(): void }): void {
  lock[REPORT_PROGRESS]?.()
}

interface LockScope {
  readonly lock: CurrentLock
  isOver: boolean
  /** Is defined once the work has asked for another lock. */
  taker: { readonly token: number; isRunning: boolean } | undefined
}

/** The innermost scope first. */
const storage = shareValue('lockContext', new AsyncLocalStorage<readonly LockScope[]>())

/**
 * Runs `work` so that everything it calls finds `lock` with `currentLock()` and `assertHeld()`. It neither acquires nor
 * releases. `withLock()`, `once()` and `schedule()` do this for their work.
 */
export async function runInLockContext<L extends CurrentLock, T>(
  lock: L,
  work: (lock: L) => T | Promise<T>,
): Promise<T> {
  const scope: LockScope = { lock, isOver: false, taker: undefined }
  // Work that starts its next round with a timer would otherwise inherit the locks of all earlier rounds.
  const outer = storage.getStore()?.filter(({ isOver }) => !isOver) ?? []
  const endWork = lock instanceof HeldClaim ? lock.beginWork('context') : undefined
  try {
    const result = await storage.run([scope, ...outer], work, lock)
    assertNotLazy(result)
    return result
  } finally {
    scope.isOver = true
    if (scope.taker !== undefined) scope.taker.isRunning = false
    endWork?.()
  }
}

/** The locks from whose work the running code stems, the innermost first. That work need not be waiting for it. */
export function enclosingLocks(): CurrentLock[] {
  return storage.getStore()?.map(({ lock }) => lock) ?? []
}

/** The tokens of the locks whose work has not ended, and has led to the running code. */
export function callerTokens(): number[] {
  return storage.getStore()?.flatMap(({ lock, isOver }) => (isOver ? [] : [lock.token])) ?? []
}

/** The work that has not ended, and has led to the running code. */
export function currentOrigin(): LockOrigin {
  const scopes = storage.getStore()?.filter(({ isOver }) => !isOver)
  return scopes?.map((scope) => (scope.taker ??= { token: scope.lock.token, isRunning: true }))
}

/** The innermost lock that the caller runs under, or the innermost with this name. It may have been lost or released. */
export function currentLock(name?: string): CurrentLock | undefined {
  return storage.getStore()?.find(({ lock }) => name === undefined || lock.names.includes(name))?.lock
}

/**
 * Checks the lock with this name, or all locks that the caller runs under. Returns `currentLock(name)`.
 *
 * @throws LockLostError if one was lost or released
 * @throws LockkeeperError `NOT_HELD` if the caller runs under no such lock
 */
export function assertHeld(name?: string): CurrentLock {
  const lock = currentLock(name)
  if (lock === undefined) {
    const what = name === undefined ? 'a lock' : `the lock on ${quote([name])}`
    const remedy = 'call it from withLock() or runInLockContext()'
    throw new LockkeeperError('NOT_HELD', `this code does not run under ${what}; ${remedy}`)
  }
  lock.assertHeld()
  if (name === undefined) for (const scope of storage.getStore()!) if (!scope.isOver) scope.lock.assertHeld()
  return lock
}

/**
 * Restarts the maximum hold (`maxHoldMs`) of this lock, or of all locks that the caller runs under. So work that makes progress keeps its
 * lock, and work that stalls loses it. Throws as `assertHeld()` does.
 */
export function reportProgress(lock?: CurrentLock): void {
  if (lock === undefined) assertHeld()
  else lock.assertHeld()
  for (const each of lock === undefined ? enclosingLocks() : [lock]) restartLimit(each)
}
