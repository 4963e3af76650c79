import type { Clock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import { releaseWithCooldown } from '../handles/cooldown.js'

/**
 * The cooldowns that stand in for lock delays. A node starts a lock delay only when a session expires, and not at a release or a close.
 * So a session is not closed while it owes one of these: if the cluster does not take it in time, the session is left to expire.
 */
export class OwedCooldowns {
  readonly #clock: Clock
  #owed: Set<Promise<unknown>> | undefined
  #ending: AbortController | undefined
  #keptCount = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves when none is owed, or the session is over. Is undefined if none is owed now. */
  get settled(): Promise<unknown> | undefined {
    return this.#owed?.size ? Promise.allSettled(this.#owed) : undefined
  }

  /** True while a claim stays held in place of its cooldown. */
  get isKeeping(): boolean {
    return this.#keptCount > 0
  }

  get isStopped(): boolean {
    return this.#ending?.signal.aborted ?? false
  }

  /** Releases a claim as `releaseWithCooldown` does. */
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
    this.#keptCount++
    await pause(this.#clock, cooldownMs, this.#ending?.signal)
    this.#keptCount--
  }

  /** The session is over. */
  stop(): void {
    this.#ending?.abort()
  }
}
