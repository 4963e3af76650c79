/** These name methods of a keeper. They are registered, because the keeper may be of another copy of the client. */
import type { Shutdown } from './shutdown.js'

export const FREE_AT_EXIT: unique symbol = Symbol.for('lockkeeper.freeAtExit')
export const IS_FINISHING: unique symbol = Symbol.for('lockkeeper.isFinishing')
export const EXPECT_FAILURES: unique symbol = Symbol.for('lockkeeper.expectFailures')

/** The type `Keeper` omits these methods, because the declarations of a program that stubs a keeper could not name them. */
export interface ClosingKeeper {
  /** See `Ports.sendAtExit`. */
  [FREE_AT_EXIT]?(): (() => boolean) | undefined
  /** True during `finishMs`. */
  [IS_FINISHING]?(): boolean
  /** See `Shutdown.expectFailures`. */
  [EXPECT_FAILURES]?(): void
}

/** Gives the methods of `ClosingKeeper` to a class. */
export function shareShutdown<K extends object>(prototype: K, shutdownOf: (keeper: K) => Shutdown): void {
  Object.defineProperty(prototype, IS_FINISHING, {
    value(this: K) {
      return shutdownOf(this).phase === 'finishing'
    },
  })
  Object.defineProperty(prototype, EXPECT_FAILURES, {
    value(this: K) {
      shutdownOf(this).expectFailures()
    },
  })
  Object.defineProperty(prototype, FREE_AT_EXIT, {
    value(this: K) {
      return shutdownOf(this).freeAtExit()
    },
  })
}
