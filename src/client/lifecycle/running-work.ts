import type { Clock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import type { HeldClaim } from '../primitives/held.js'
import { afterMicrotasks } from '../time/microtasks.js'

/** These name methods of a keeper. They are registered, because the keeper may be of another copy of the client. */
export const FREE_AT_EXIT: unique symbol = Symbol.for('lockkeeper.freeAtExit')
export const IS_FINISHING: unique symbol = Symbol.for('lockkeeper.isFinishing')

/** The type `Keeper` omits these methods, because the declarations of a program that stubs a keeper could not name them. */
export interface ClosingKeeper {
  /** See `Ports.sendAtExit`. */
  [FREE_AT_EXIT]?(): (() => boolean) | undefined
  /** True during `finishMs`. */
  [IS_FINISHING]?(): boolean
}

export interface CloseOptions {
  /**
   * How long work may go on, and take further locks, before its signal is aborted, in ms; 0 by default. `lead()` is told to stop at once, no
   * campaign is won, and no scheduled run starts. The time ends early when no work runs and no call waits for a lock.
   */
  readonly finishMs?: number
  /** How long the locks are kept for work that still runs after its signal was aborted, in ms. */
  readonly waitMs?: number
  /**
   * `work`, the default, waits for the functions of `withLock()`, `once()`, `lead()` and `schedule()`, and for `await using` blocks. `release`
   * waits until the program has released every handle, as it does with `try` and `finally`.
   */
  readonly waitFor?: 'work' | 'release'
}

/** How `releaseOnShutdown` and the module for NestJS close a keeper. */
export interface ShutdownOptions extends CloseOptions {
  /** With `waitFor: 'release'`, only the release of these handles is awaited. */
  readonly isAwaited?: (held: HeldClaim) => boolean
  /** The program may have accepted requests that hold nothing yet, so `finishMs` ends early only after its own `close()`. */
  readonly awaitsProgram?: boolean
  /** During `finishMs`, claims are rejected, unless running work has made them. */
  readonly refusesNewWork?: boolean
  /** Runs after the session has ended, and before the program learns of that. */
  readonly beforeClosed?: () => Promise<void>
}

/** A test may have faked the timers. Where no new work is admitted, there is none between two locks, for which a timer is needed. */
function yieldToWork(clock: Clock, { refusesNewWork }: ShutdownOptions): Promise<void> {
  return refusesNewWork ? afterMicrotasks() : pause(clock, 0)
}

/** With `waitFor: 'release'`, a handle counts as work until it is released. */
export function countAsWork(handles: readonly HeldClaim[], { waitFor, isAwaited }: ShutdownOptions): void {
  if (waitFor === 'release') for (const held of handles) if (isAwaited?.(held) ?? true) held.beginWork()
}

/**
 * Resolves when no work is left, or after `finishMs`.
 *
 * @param running resolves when what runs now has ended; returns undefined if nothing runs
 */
export async function letWorkFinish(
  clock: Clock,
  finishMs: number,
  options: ShutdownOptions,
  running: () => Promise<unknown> | undefined,
): Promise<void> {
  const over = new AbortController()
  const limit = pause(clock, finishMs, over.signal).then(() => over.abort())
  while (!over.signal.aborted) {
    // Work that takes one lock after another holds nothing in between.
    await yieldToWork(clock, options)
    const ended = running()
    if (ended === undefined) over.abort()
    else await Promise.race([ended, limit])
  }
}

/** Resolves when the work under these handles has ended, or after `waitMs`. */
export async function waitForWork(
  clock: Clock,
  handles: readonly HeldClaim[],
  options: ShutdownOptions,
): Promise<void> {
  const { waitMs = 0 } = options
  countAsWork(handles, options)
  const ended = new AbortController()
  void Promise.all(handles.map((held) => held.keepForWork())).then(() => ended.abort())
  await pause(clock, waitMs, ended.signal)
  // The work's last step, such as storing the result of `once`, is sent before the session ends.
  if (ended.signal.aborted) await yieldToWork(clock, options)
  else
    process.emitWarning(
      `work still runs ${waitMs} ms after its signal was aborted, and its locks are released now`,
      {
        code: 'LOCKKEEPER_WORK_STILL_RUNS',
        detail: 'Stop the work at lock.signal, or raise waitMs.',
      },
    )
}
