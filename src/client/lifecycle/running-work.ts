import type { Clock } from '../../platform/clock.js'
import type { HeldClaim } from '../primitives/held.js'
import { pause } from '../time/pause.js'

/** Names a method of a keeper. It is registered, because the keeper may be of another copy of the client. */
export const FREE_AT_EXIT: unique symbol = Symbol.for('lockkeeper.freeAtExit')

/** The type `Keeper` omits this method, because the declarations of a program that stubs a keeper could not name it. */
export interface FreedAtExit {
  /** See `Ports.sendAtExit`. */
  [FREE_AT_EXIT]?(): (() => boolean) | undefined
}

export interface CloseOptions {
  /** How long the locks are kept for work that still runs after its signal was aborted, in ms. */
  readonly waitMs?: number
  /**
   * `work`, the default, waits for the functions of `withLock()`, `once()`, `lead()` and `schedule()`, and for `await using` blocks. `release`
   * waits until the program has released every handle, as it does with `try` and `finally`.
   */
  readonly waitFor?: 'work' | 'release'
}

/** How `releaseOnShutdown` closes a keeper. */
export interface ShutdownOptions extends CloseOptions {
  /** Runs after the session has ended, and before the program learns of that. */
  readonly beforeClosed?: () => Promise<void>
}

/** Resolves when the work under these handles has ended, or after `waitMs`. */
export async function waitForWork(
  clock: Clock,
  handles: readonly HeldClaim[],
  { waitMs = 0, waitFor }: CloseOptions,
): Promise<void> {
  if (waitFor === 'release') for (const held of handles) held.beginWork()
  const ended = new AbortController()
  void Promise.all(handles.map((held) => held.keepForWork())).then(() => ended.abort())
  await pause(clock, waitMs, ended.signal)
  // The work's last step, such as storing the result of `once`, is sent before the session ends.
  if (ended.signal.aborted) await pause(clock, 0)
  else
    process.emitWarning(
      `work still runs ${waitMs} ms after its signal was aborted, and its locks are released now`,
      {
        code: 'LOCKKEEPER_WORK_STILL_RUNS',
        detail: 'Stop the work at lock.signal, or raise waitMs.',
      },
    )
}
