import type { Clock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import type { ClaimPurpose, WantedClaim } from '../handles/claim-purpose.js'

/** The option of `close()` that has the policy. It is registered, because the keeper may be of another copy of the client. */
export const POLICY: unique symbol = Symbol.for('lockkeeper.shutdownPolicy')

/** What a policy may know of a keeper that is finishing. */
interface FinishingKeeper {
  /** True while the shutdown waits for a lock whose work has no context, so that its calls cannot be told from those of others. */
  awaitsLockWithoutContext(): boolean
}

/** How the cause of a shutdown changes it. */
export interface ShutdownPolicy {
  /** True if `finishMs` ends early only after the program has called `close()` itself. */
  readonly awaitsProgram: boolean
  /** With `waitFor: 'release'`, says whether such a handle counts as work. */
  awaitsReleaseOf(purpose: ClaimPurpose): boolean
  /** Says whether the claim may be granted during `finishMs`. It is asked again while the claim waits. Without it, all are. */
  admits?(claim: WantedClaim, keeper: FinishingKeeper): boolean
  /** Resolves when work that has ended has had the time for its next step. */
  yieldToWork(clock: Clock): Promise<void>
  /** Runs after the session has ended, and before the program learns of that. */
  beforeClosed(): Promise<void> | undefined
}

/** The policy of a program's own `close()`. */
export const PROGRAM_POLICY: ShutdownPolicy = {
  awaitsProgram: false,
  awaitsReleaseOf: () => true,
  // Work that takes one lock after another holds nothing in between.
  yieldToWork: (clock) => pause(clock, 0),
  beforeClosed: () => undefined,
}
