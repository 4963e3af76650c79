import { setImmediate } from '../../platform/clock.js'

/**
 * Resolves when all microtasks have run, even under fake timers. It prefers `nextTick`, because a turn of the
 * event loop can take seconds of virtual time in the test kit. `setImmediate` is the fallback for Jest, which
 * fakes `nextTick`.
 */
export async function afterMicrotasks(): Promise<void> {
  // A tick runs after all microtasks only if it is queued from a microtask.
  await Promise.resolve()
  await new Promise<void>((resolve) => {
    process.nextTick(resolve)
    setImmediate(resolve)
  })
}
