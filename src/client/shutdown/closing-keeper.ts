import type { Shutdown } from './shutdown.js'

/** Names the property of a keeper that has its shutdown. It is registered, because the keeper may be of another copy of the client. */
export const SHUTDOWN: unique symbol = Symbol.for('lockkeeper.shutdown')

/** The type `Keeper` omits that property, because the declarations of a program that stubs a keeper could not name it. A stub has none. */
export function shutdownOf(keeper: object): Pick<Shutdown, 'phase' | 'expectFailures' | 'end'> | undefined {
  return (keeper as { [SHUTDOWN]?: Shutdown })[SHUTDOWN]
}
