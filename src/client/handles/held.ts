import type { LeaseState } from '../renewal/lease.js'

/**
 * `held`: nobody else can hold it, unless it was taken by force and the notice has yet to arrive. `unsure`: the same, but renewals are not
 * acknowledged: it is held again when one is, and will be lost soon if none is. `lost`: somebody else may hold it. `released`: released by this
 * program.
 */
export type LockState = LeaseState | 'released'

/** `lost`: this handle no longer held it, or no node could confirm the release. The next holder is not affected. */
export type ReleaseOutcome = 'released' | 'lost'

/**
 * A claim that was granted to this program. It is released at the end of an `await using` block, which only warns of a loss, and
 * waits for the cluster for `connectTimeoutMs` at most. `waitForRelease: false` skips that wait.
 */
export interface Held extends AsyncDisposable {
  /** The name, or the first of several. */
  readonly name: string
  readonly names: readonly string[]
  /** The fencing token: greater than every token granted before it in the cluster. Send it along with every write. */
  readonly token: number
  /** By the clock at this moment: right even if the event loop was blocked. A lost lock never becomes held again. */
  readonly state: LockState
  /** How long it can still be held without another acknowledged renewal, in ms. 0 when it is not held. */
  readonly remainingMs: number
  /**
   * Aborted, with a `LockLostError`, before anyone else can hold it; when it is taken by force, as soon as that is known;
   * or when the keeper is closed, after its `finishMs`. Not aborted by `release()`. A blocked event loop delays it: before a write that
   * matters, call `assertHeld()`.
   */
  readonly signal: AbortSignal
  /** @throws LockLostError unless the state is `held` or `unsure` */
  assertHeld(): void
  /** Calls `listener` with each new state. Returns a function that removes it. */
  onStateChange(listener: (state: LockState) => void): () => void
  /**
   * Calls `listener` when it is about to expire: each time that it becomes `unsure`, and at once if it is. Returns a function that
   * removes it.
   */
  onExpiring(listener: (remainingMs: number) => void): () => void
  /** Calls `listener` with the note when somebody asks to release it. Returns a function that removes it. */
  onReleaseRequested(listener: (note: string) => void): () => void
  /**
   * Releases it. Repeated calls have the same outcome. Rejects only if the cluster refuses (`RefusedError`); if it refuses the
   * options, the claim is still held.
   */
  release(options?: ReleaseOptions): Promise<ReleaseOutcome>
}

export interface ReleaseOptions {
  /** The names are granted to nobody for this long from now, in ms. */
  readonly cooldownMs?: number
}
