import type { Clock } from '../../platform/clock.js'
import { callSafely } from '../call-safely.js'
import type { Held } from '../handles/held.js'
import type { AcquireOutcome } from '../primitives/acquire.js'

/** How one request for a lock, a permit or anything else that is held has ended. */
export interface AcquireEvent {
  readonly names: readonly string[]
  readonly waitedMs: number
  /** Undefined if nothing was granted: it was not available, was refused, or its work had been done before. */
  readonly held: Held | undefined
  /** What the caller gets, if it gets an error. */
  readonly error: unknown
  /**
   * Of the claim for which it waited, the `traceparent`; undefined if that has none, the wait was short, or this client has no
   * `traceParent` either.
   */
  readonly blockedBy: string | undefined
}

/** A wait that takes longer, in ms, is worth a read that finds out for whom. */
const LONG_WAIT_MS = 100

/** The listeners of `Keeper.onAcquire()`. */
export class AcquireListeners {
  readonly all = new Set<(event: AcquireEvent) => void>()
  readonly #clock: Clock
  readonly #traceParentOf: ((name: string) => Promise<string | undefined>) | undefined

  /** @param traceParentOf finds the span of a name's holder, and never rejects */
  constructor(clock: Clock, traceParentOf?: (name: string) => Promise<string | undefined>) {
    this.#clock = clock
    this.#traceParentOf = traceParentOf
  }

  /** The same promise. The listeners are called before its result is known to the caller. */
  observe<H extends Held | Held[]>(
    names: readonly string[],
    acquiring: Promise<AcquireOutcome<H>>,
  ): Promise<AcquireOutcome<H>> {
    if (this.all.size === 0) return acquiring
    const clock = this.#clock
    const beganMs = clock.nowMs()
    let blockedBy: string | undefined
    const search =
      this.#traceParentOf &&
      clock.after(LONG_WAIT_MS, async () => {
        blockedBy = await this.#traceParentOf?.(names[0]!)
      })
    const report = (held: Held | undefined, error: unknown): void => {
      search?.cancel()
      const event = { names: held?.names ?? names, waitedMs: clock.nowMs() - beganMs, held, error, blockedBy }
      for (const listener of this.all) callSafely(() => listener(event))
    }
    acquiring.then(
      (outcome) => {
        const granted: Held | Held[] = outcome.kind === 'held' ? outcome.held : []
        const [first, ...others] = Array.isArray(granted) ? granted : [granted]
        for (const held of [first, ...others]) report(held, undefined)
      },
      (error: unknown) => report(undefined, error),
    )
    return acquiring
  }
}
