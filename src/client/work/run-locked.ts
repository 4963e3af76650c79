import { connect } from '../connect.js'
import { assertKnown } from '../known-options.js'
import type { ConnectOptions } from '../options.js'
import {
  assertWaits,
  LOCK_OPTIONS,
  type Lock,
  runAndRelease,
  type WaitingLockOptions,
} from '../primitives/locks/lock.js'

/**
 * `waitForRelease` is not offered: the session is closed next, so skipping the wait would save no time, and
 * could hide a lost lock.
 */
const { waitForRelease: _, ...KNOWN_OPTIONS } = { ...LOCK_OPTIONS, connect: true } as const

export interface RunLockedOptions extends Omit<WaitingLockOptions, 'waitForRelease'> {
  readonly connect?: ConnectOptions
}

/**
 * Connects, runs `work` while holding the lock, releases it and closes the session, in three round trips.
 * This suits short processes. Rejects as `connect()` and `keeper.withLock()` do. It waits for the release
 * only as long as `keeper.close()` does.
 */
export async function runLocked<T>(
  addresses: string | readonly string[],
  names: string | readonly string[],
  options: RunLockedOptions,
  work: (lock: Lock) => T | Promise<T>,
): Promise<T> {
  assertKnown(options, KNOWN_OPTIONS)
  assertWaits(options)
  const { connect: connectOptions, ...lockOptions } = options
  await using keeper = await connect(addresses, {
    ...(options.signal && { signal: options.signal }),
    ...connectOptions,
  })
  return await runAndRelease(await keeper.lock(names, lockOptions), work, () => void keeper.close())
}
