import type { Operation } from '../../protocol/operations.js'
import type { LockkeeperError } from '../errors.js'
import { releaseOf } from '../handles/operations.js'
import { isClaimGone } from '../refusals.js'
import type { OwedCooldowns } from '../shutdown/owed-cooldowns.js'
import type { SessionRequests } from './requests.js'

/**
 * Frees the claims that have exceeded their maximum hold. Only the last release of a reentrant claim starts a
 * cooldown. So every release here carries the cooldown, and is sent after the claim's other requests are
 * answered.
 */
export class OverdueClaims {
  readonly #requests: SessionRequests
  readonly #cooldowns: OwedCooldowns
  #heldBackCount = 0

  constructor(requests: SessionRequests, cooldowns: OwedCooldowns) {
    this.#requests = requests
    this.#cooldowns = cooldowns
  }

  /**
   * True while a release waits for other requests. The cluster may then count a hold that has no handle here.
   */
  get isUncertain(): boolean {
    return this.#heldBackCount > 0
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
    // If the cluster refuses the cooldown, the claim is kept for that long instead. All holds share this
    // wait, so that reentering cannot prolong it.
    let kept: Promise<void> | undefined
    return () => {
      const after = owner === '' ? undefined : this.#requests.answered(changesHoldCount)
      if (after !== undefined) this.#heldBackCount++
      void after?.then(() => this.#heldBackCount--)
      void this.#cooldowns.leave(
        cooldownMs,
        (ms) => this.#release(token, ms, after),
        () => (kept ??= this.#cooldowns.keep(cooldownMs)),
      )
    }
  }

  #release(token: number, cooldownMs: number, after: Promise<unknown> | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#cooldowns.isStopped) return resolve()
      const onFailed = (error: LockkeeperError): void => (isClaimGone(error) ? resolve() : reject(error))
      const handlers = { onResult: () => resolve(), onFailed }
      this.#requests.submit(releaseOf(token, { cooldownMs }), handlers, undefined, undefined, after)
    })
  }
}
