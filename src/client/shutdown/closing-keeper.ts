import type { Shutdown } from './shutdown.js'

/** The key of a keeper's `Shutdown`. It is a registered symbol, so that all copies of the client share it. */
export const SHUTDOWN: unique symbol = Symbol.for('lockkeeper.shutdown')

/**
 * Returns the keeper's shutdown, or undefined for a stub. The property is hidden from the type `Keeper`, so
 * that programs can stub that type.
 */
export function shutdownOf(keeper: object): Pick<Shutdown, 'phase' | 'expectFailures' | 'end'> | undefined {
  return (keeper as { [SHUTDOWN]?: Shutdown })[SHUTDOWN]
}
