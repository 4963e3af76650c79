import type { Clock } from '../../platform/clock.js'
import { callSafely } from '../call-safely.js'
import type { Held } from '../handles/held.js'
import type { AcquireOutcome } from '../primitives/acquire.js'

/** The outcome of one request for a lock, a permit or any other claim. */
export interface AcquireEvent {
  readonly names: readonly string[]
  readonly waitedMs: number
  /** The handle; undefined if the claim was unavailable or refused, or its work had been done before. */
  readonly held: Held | undefined
  /** The error that the caller gets, if any. */
  readonly error: unknown
  /**
   * The `traceparent` of the holder that this request waited for. Undefined if the wait was short, or if
   * either client has no `traceParent`.
   */
  readonly blockedBy: string | undefined
}

/** After a wait this long, the client reads the name to find out who holds it. */
const LONG_WAIT_MS = 100

export class AcquireListeners {
  readonly all = new Set<(event: AcquireEvent) => void>()
  readonly #clock: Clock
  readonly #traceParentOf: ((name: string) => Promise<string | undefined>) | undefined

  /** @param traceParentOf finds the span of a name's holder, and never rejects */
  constructor(clock: Clock, traceParentOf?: (name: string) => Promise<string | undefined>) {
    this.#clock = clock
    this.#traceParentOf = traceParentOf
  }

  /**
   * Reports the outcome of `acquiring` to the listeners before the caller sees it, and returns the same
   * promise.
   */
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
