import { setTimeout as sleep } from 'node:timers/promises'
import { Logger } from '@nestjs/common'
import { DeadlockError, quote } from '../errors.js'
import { toCurrentLock } from '../handles/lock-context.js'
import type { Keeper } from '../keeper.js'
import { thrownByWork } from '../outcome.js'
import { assertWaits, type Lock, runAndRelease, type WaitingLockOptions } from '../primitives/locks/lock.js'
import { AnySignal } from '../time/any-signal.js'
import { awaitingNames } from './awaiting.js'
import { LentLock } from './lent-lock.js'

const CHECK_MS_MAX = 250
const LONG_WAIT_MS = 3_000
/** The options of the methods that were already warned about an ignored `maxHoldMs`. */
const warned = new WeakSet<WaitingLockOptions>()

export interface LockedCall {
  readonly where: string
  readonly keeper: Keeper
  readonly names: readonly string[]
  readonly options: WaitingLockOptions
  /** True if the call borrows without proof that it is awaited. */
  readonly borrow: boolean
  readonly work: () => Promise<unknown>
}

/**
 * Runs the work under the names. It borrows those whose holder awaits this call, and acquires the others.
 * Each promise between the holder and the work must be consumed by a single `await`, or `awaitingNames`
 * cannot follow it.
 */
export async function borrowOrLock(call: LockedCall): Promise<unknown> {
  const { keeper, names, options, borrow, work } = call
  const isShared = options.mode === 'shared'
  const lend = (lock: Lock): Promise<unknown> => new LentLock(keeper, lock, isShared).lendDuring(work)
  for (;;) {
    const [origin] = LentLock.originsOf(keeper, names)
    if (origin === undefined) return await keeper.withLock(names, options, lend)
    const lender = borrow ? origin : await awaitingOrigin(call)
    if (lender === undefined) {
      const lock = await queueUntilAwaited(call)
      if (lock === undefined) continue
      return await runAndRelease(lock, lend)
    }
    if (lender.isShared && !isShared)
      throw new DeadlockError(
        `an exclusive @Lock would wait for its caller, which shares ${quote(lender.lock.names)}; make the lock of the caller exclusive`,
      )
    using _turn = await lender.takeTurn()
    // Check again, because the lender may have stopped awaiting this call while it waited for its turn.
    if (borrow || lender === (await awaitingOrigin(call))) return await runBorrowed(lender, call)
  }
}

async function awaitingOrigin({ keeper, names }: LockedCall): Promise<LentLock | undefined> {
  const awaiting = await awaitingNames()
  return LentLock.originsOf(keeper, names).find(({ frame }) => awaiting.has(frame.name))
}

async function runBorrowed({ keeper, lock, isShared }: LentLock, call: LockedCall): Promise<unknown> {
  lock.assertHeld()
  warnOfIgnoredLimit(call, lock.names)
  const names = call.names.filter((name) => !lock.names.includes(name))
  const work = names.length === 0 ? call.work : () => borrowOrLock({ ...call, names })
  try {
    return await new LentLock(keeper, toCurrentLock(lock), isShared).lendDuring(work)
  } catch (error) {
    throw thrownByWork(error)
  }
}

function warnOfIgnoredLimit({ where, options }: LockedCall, borrowed: readonly string[]): void {
  if (options.maxHoldMs === undefined || warned.has(options)) return
  warned.add(options)
  new Logger('Lockkeeper').warn(
    `${where} borrows ${quote(borrowed)} from its caller, so its maxHoldMs does not apply to that lock; limit the caller instead`,
  )
}

/**
 * Waits in the queue, and resolves with the lock. If the holder begins to await this call meanwhile, leaves
 * the queue and resolves with undefined.
 */
async function queueUntilAwaited(call: LockedCall): Promise<Lock | undefined> {
  const { where, keeper, names, options } = call
  assertWaits(options)
  const [awaited, decided] = [new AbortController(), new AbortController()]
  using leaving = new AnySignal(options.signal, awaited.signal)
  const locking = keeper.lock(names, { ...options, signal: leaving.signal })
  void Promise.allSettled([locking]).then(() => decided.abort())
  for (let waitedMs = 0; ;) {
    const pauseMs = Math.min(1 + waitedMs, CHECK_MS_MAX)
    await sleep(pauseMs, undefined, { signal: decided.signal }).catch(() => undefined)
    if (decided.signal.aborted || LentLock.originsOf(keeper, names).length === 0) return await locking
    if ((await awaitingOrigin(call)) !== undefined) break
    if (waitedMs < LONG_WAIT_MS && waitedMs + pauseMs >= LONG_WAIT_MS)
      new Logger('Lockkeeper').warn(
        `${where} waits for ${quote(names)}, which the method that started it still holds. If that method waits for it through a callback, or it should run under that lock, give its @Lock the option { borrow: true }`,
      )
    waitedMs += pauseMs
  }
  awaited.abort()
  return await locking.catch(() => undefined)
}
