import { afterMicrotasks } from '../time/microtasks.js'
import { PROGRAM_POLICY, type ShutdownPolicy } from './policy.js'

/**
 * Nest closes the keeper after the application's own modules, which may have closed their pools. New work would fail, and strict work would
 * leave its key unknown. So this policy admits only what running work needs.
 */
export const NESTJS_POLICY: ShutdownPolicy = {
  ...PROGRAM_POLICY,

  // Programs hold these two until they end.
  awaitsReleaseOf: (purpose) => purpose !== 'leadership' && purpose !== 'membership',

  admits({ purpose, origin }, keeper) {
    if (origin?.some(({ isRunning }) => isRunning)) return true
    return purpose === 'lock' && keeper.awaitsLockWithoutContext()
  },

  // Work that is between two locks would be refused, so no timer has to notice it. A test may have faked the timers.
  yieldToWork: afterMicrotasks,
}
