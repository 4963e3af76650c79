import { AsyncLocalStorage } from 'node:async_hooks'
import { shareValue } from '../copies.js'
import { LockkeeperError, quote } from '../errors.js'
import type { LockOrigin } from './claim-purpose.js'
import type { Held } from './held.js'
import { HeldClaim, REPORT_PROGRESS } from './held-claim.js'
import { assertNotLazy } from './lazy-results.js'

/** The part of a handle that work needs in order to check its lock. */
export type CurrentLock = Pick<Held, 'name' | 'names' | 'token' | 'signal' | 'assertHeld'>

/** Returns a plain object that can be spread and destructured, but cannot release the lock. */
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
  taker: { readonly token: number; isRunning: boolean } | undefined
}

/** The lock scopes around the running code, innermost first. */
const storage = shareValue('lockContext', new AsyncLocalStorage<readonly LockScope[]>())

/**
 * Runs `work` so that everything it calls finds `lock` with `currentLock()` and `assertHeld()`. It neither
 * acquires nor releases the lock. `withLock()`, `once()` and `schedule()` do this themselves.
 */
export async function runInLockContext<L extends CurrentLock, T>(
  lock: L,
  work: (lock: L) => T | Promise<T>,
): Promise<T> {
  const scope: LockScope = { lock, isOver: false, taker: undefined }
  // Drop the scopes that have ended, or work that reschedules itself with a timer would accumulate them.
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

/** Returns the locks in the current async context, innermost first, even if their work has ended. */
export function enclosingLocks(): CurrentLock[] {
  return storage.getStore()?.map(({ lock }) => lock) ?? []
}

/** Returns the tokens of the locks in the current async context whose work is still running. */
export function callerTokens(): number[] {
  return storage.getStore()?.flatMap(({ lock, isOver }) => (isOver ? [] : [lock.token])) ?? []
}

/** Returns the work in the current async context that is still running. */
export function currentOrigin(): LockOrigin {
  const scopes = storage.getStore()?.filter(({ isOver }) => !isOver)
  return scopes?.map((scope) => (scope.taker ??= { token: scope.lock.token, isRunning: true }))
}

/**
 * The innermost lock that the caller runs under, or the innermost with this name. It may have been lost or
 * released.
 */
export function currentLock(name?: string): CurrentLock | undefined {
  return storage.getStore()?.find(({ lock }) => name === undefined || lock.names.includes(name))?.lock
}

/**
 * Checks the lock with this name, or all locks that the caller runs under. Returns `currentLock(name)`.
 *
 * @throws LockLostError if one was lost or released; KeeperClosedError if its keeper was closed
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
 * Restarts the maximum hold (`maxHoldMs`) of this lock, or of all locks that the caller runs under. So work
 * that makes progress keeps its lock, and work that stalls loses it. Throws as `assertHeld()` does.
 */
export function reportProgress(lock?: CurrentLock): void {
  if (lock === undefined) assertHeld()
  else lock.assertHeld()
  for (const each of lock === undefined ? enclosingLocks() : [lock]) restartLimit(each)
}
