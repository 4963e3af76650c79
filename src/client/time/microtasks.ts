import { setImmediate } from '../../platform/clock.js'

/**
 * Resolves when all microtasks have run, also under fake timers. A whole turn of the event loop can be seconds of virtual time in the test kit.
 * It is needed only if `nextTick` is faked, as by Jest.
 */
export async function afterMicrotasks(): Promise<void> {
  // Only a tick that a microtask has queued follows all microtasks.
  await Promise.resolve()
  await new Promise<void>((resolve) => {
    process.nextTick(resolve)
    setImmediate(resolve)
  })
}
