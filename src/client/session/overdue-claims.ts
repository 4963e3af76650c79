import type { Clock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import type { Operation } from '../../protocol/operations.js'
import type { LockkeeperError } from '../errors.js'
import { releaseWithCooldown } from '../primitives/cooldown.js'
import { isClaimGone } from './refusals.js'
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
    return this.#freeing.size === 0 ? undefined : Promise.allSettled(this.#freeing)
  }

  /** True while the cluster may count a hold of which this client has no handle. */
  get isUncertain(): boolean {
    return this.#heldBackCount > 0
  }

  /** True while a claim stays held in place of its cooldown. */
  get isKeeping(): boolean {
    return this.#keptCount > 0
  }

  /** Returns a function that releases one hold of the claim. */
  releaser(token: number, owner: string, names: readonly string[], cooldownMs: number): () => void {
    const changesHoldCount = ({ $case, value }: Operation): boolean =>
      $case === 'release'
        ? value.token === token && value.cooldownMs < cooldownMs
        : $case === 'acquire' &&
          value.reentrant &&
          value.owner === owner &&
          value.names.every((name) => names.includes(name))
    // The holds share one wait, so that an owner who keeps entering the claim does not prolong it.
    let kept: Promise<void> | undefined
    this.#ending ??= new AbortController()
    return () => {
      const after = owner === '' ? undefined : this.#requests.answered(changesHoldCount)
      if (after !== undefined) this.#heldBackCount++
      void after?.then(() => this.#heldBackCount--)
      const freeing = releaseWithCooldown(
        cooldownMs,
        (ms) => this.#release(token, ms, after),
        () => (kept ??= this.#keep(cooldownMs)),
      )
      const forget = (): boolean => this.#freeing.delete(freeing)
      this.#freeing.add(freeing)
      freeing.then(forget, forget)
    }
  }

  /** The session is over. */
  stop(): void {
    this.#ending?.abort()
  }

  async #keep(cooldownMs: number): Promise<void> {
    this.#keptCount++
    await pause(this.#clock, cooldownMs, this.#ending?.signal)
    this.#keptCount--
  }

  #release(token: number, cooldownMs: number, after: Promise<unknown> | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#ending?.signal.aborted) return resolve()
      const onFailed = (error: LockkeeperError): void => (isClaimGone(error) ? resolve() : reject(error))
      const handlers = { onResult: () => resolve(), onFailed }
      this.#requests.submit(releaseOf(token, { cooldownMs }), handlers, undefined, undefined, after)
    })
  }
}
