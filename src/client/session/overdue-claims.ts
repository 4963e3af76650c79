import type { Clock } from '../../platform/clock.js'
import type { Operation } from '../../protocol/operations.js'
import type { LockkeeperError } from '../errors.js'
import { pause } from '../time/pause.js'
import { releaseOf, type SessionRequests } from './requests.js'

/**
 * Frees the claims that have exceeded their maximum hold. A node starts no lock delay at a release, and it ignores the cooldown of every
 * release of a reentrant claim but the last. So all of these releases carry the cooldown, and they follow the other requests for the claim.
 */
export class OverdueClaims {
  readonly #clock: Clock
  readonly #requests: SessionRequests
  readonly #freeing = new Set<Promise<unknown>>()
  #ending: AbortController | undefined
  #heldBackCount = 0
  #keptCount = 0

  constructor(clock: Clock, requests: SessionRequests) {
    this.#clock = clock
    this.#requests = requests
  }

  /** Resolves when all are freed, or the session is over. Is undefined if there are none. */
  get freed(): Promise<unknown> | undefined {
    return this.#freeing.size === 0 ? undefined : Promise.all(this.#freeing)
  }

  /** True while the cluster may count a hold of which this client has no handle. */
  get isUncertain(): boolean {
    return this.#heldBackCount > 0
  }

  /** True while a claim stays held in place of its cooldown. */
  get isKeeping(): boolean {
    return this.#keptCount > 0
  }

  /** Releases one hold of the claim. */
  free(token: number, owner: string, names: readonly string[], cooldownMs: number): void {
    const changesHoldCount = ({ $case, value }: Operation): boolean =>
      $case === 'release'
        ? value.token === token && value.cooldownMs < cooldownMs
        : $case === 'acquire' &&
          value.reentrant &&
          value.owner === owner &&
          value.names.every((name) => names.includes(name))
    const after = owner === '' ? undefined : this.#requests.answered(changesHoldCount)
    if (after !== undefined) this.#heldBackCount++
    void after?.then(() => this.#heldBackCount--)
    const freeing: Promise<unknown> = this.#free(token, cooldownMs, after).then(() =>
      this.#freeing.delete(freeing),
    )
    this.#freeing.add(freeing)
  }

  /** The session is over. */
  stop(): void {
    this.#ending?.abort()
  }

  async #free(token: number, cooldownMs: number, after: Promise<unknown> | undefined): Promise<void> {
    this.#ending ??= new AbortController()
    const { signal } = this.#ending
    if ((await this.#release(token, cooldownMs, after))?.code !== 'LIMIT') return
    // The cluster has no room for a cooldown, so the claim itself keeps others out for that long.
    this.#keptCount++
    await pause(this.#clock, cooldownMs, signal)
    this.#keptCount--
    if (!signal.aborted) await this.#release(token, 0)
  }

  #release(
    token: number,
    cooldownMs: number,
    after?: Promise<unknown>,
  ): Promise<LockkeeperError | undefined> {
    return new Promise((resolve) => {
      const handlers = { onResult: () => resolve(undefined), onFailed: resolve }
      this.#requests.submit(releaseOf(token, { cooldownMs }), handlers, undefined, undefined, after)
    })
  }
}
