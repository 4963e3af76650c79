import type { Clock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import { releaseWithCooldown } from '../handles/cooldown.js'

/**
 * Tracks the releases that carry a cooldown in place of a lock delay. Closing the session would free their
 * names without either. So closing waits for these releases, and lets the session expire if they take too
 * long.
 */
export class OwedCooldowns {
  readonly #clock: Clock
  #owed: Set<Promise<unknown>> | undefined
  #ending: AbortController | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves when the owed cooldowns have settled or the session is over. Undefined if none is owed. */
  get settled(): Promise<unknown> | undefined {
    return this.#owed?.size ? Promise.allSettled(this.#owed) : undefined
  }

  get isStopped(): boolean {
    return this.#ending?.signal.aborted ?? false
  }

  /** Calls `releaseWithCooldown`, and counts the cooldown as owed until that has finished. */
  leave<Outcome>(
    cooldownMs: number,
    release: (cooldownMs: number) => Promise<Outcome>,
    keep = (): Promise<void> => this.keep(cooldownMs),
  ): Promise<Outcome> {
    this.#ending ??= new AbortController()
    this.#owed ??= new Set()
    const leaving = releaseWithCooldown(cooldownMs, release, keep)
    const forget = (): unknown => this.#owed?.delete(leaving)
    this.#owed.add(leaving)
    leaving.then(forget, forget)
    return leaving
  }

  async keep(cooldownMs: number): Promise<void> {
    await pause(this.#clock, cooldownMs, this.#ending?.signal)
  }

  stop(): void {
    this.#ending?.abort()
  }
}
