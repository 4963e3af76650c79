import type { LeaseState } from '../renewal/lease.js'

/**
 * The state of a lock, as this client knows it.
 *
 * - `held`: nobody else can hold it, unless it was taken by force and the notice has yet to arrive.
 * - `unsure`: it is still held, but will be lost soon unless a renewal is acknowledged.
 * - `lost`: somebody else may hold it.
 * - `released`: this program has released it, or closed its keeper.
 */
export type LockState = LeaseState | 'released'

/**
 * The result of a release. It is `lost` if the claim was already gone, or no node confirmed the release. A
 * later holder is never affected.
 */
export type ReleaseOutcome = 'released' | 'lost'

/**
 * A claim that was granted to this program. The end of an `await using` block releases it, and waits up to
 * `connectTimeoutMs` for the cluster, unless `waitForRelease` is false. A loss during the block causes only a
 * warning.
 */
export interface Held extends AsyncDisposable {
  /** The name, or the first of several. */
  readonly name: string
  readonly names: readonly string[]
  /**
   * The fencing token: greater than every token granted before it in the cluster. Send it along with every
   * write.
   */
  readonly token: number
  /**
   * The current state. It is read from the clock, so it is right even after a blocked event loop. A lost lock
   * never becomes held again.
   */
  readonly state: LockState
  /** How long the claim stays held without another acknowledged renewal, in ms; 0 if it is not held. */
  readonly remainingMs: number
  /**
   * Aborted with a `LockLostError` before anyone else can hold the claim, or as soon as a forced release is
   * known. Closing the keeper aborts it after `finishMs`, but `release()` does not. A blocked event loop
   * delays the abort, so call `assertHeld()` before an important write.
   */
  readonly signal: AbortSignal
  /**
   * Throws unless the state is `held` or `unsure`: a `LockLostError`, or a `KeeperClosedError` if closing the
   * keeper ended the handle.
   */
  assertHeld(): void
  /** Calls `listener` with each new state. Returns a function that removes it. */
  onStateChange(listener: (state: LockState) => void): () => void
  /**
   * Calls `listener` each time the claim becomes `unsure`, and at once if it already is. Returns a function
   * that removes the listener.
   */
  onExpiring(listener: (remainingMs: number) => void): () => void
  /**
   * Calls `listener` with the requester's note when somebody asks to release the claim. Returns a function
   * that removes the listener.
   */
  onReleaseRequested(listener: (note: string) => void): () => void
  /**
   * Releases the claim. Repeated calls have the same outcome. Rejects only if the cluster refuses
   * (`RefusedError`); if it refuses the options, the claim is still held.
   */
  release(options?: ReleaseOptions): Promise<ReleaseOutcome>
}

export interface ReleaseOptions {
  /** How long the names are granted to nobody after the release, in ms. */
  readonly cooldownMs?: number
}
