import type { AcquireRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { OperationResponse } from '../../protocol/operations.js'
import { assertFits } from '../connection/outbox.js'
import { type LockkeeperError, LockLostError } from '../errors.js'
import type { ReleaseOutcome } from '../handles/held.js'
import type { HandleSession, HeldClaim } from '../handles/held-claim.js'
import { isRecorded, type ReleaseEffects, releaseOf } from '../handles/operations.js'
import { KEPT_MS_MAX } from '../options.js'
import { isClaimGone } from '../refusals.js'
import { troubleReport } from '../reports/report.js'
import { OwedCooldowns } from '../shutdown/owed-cooldowns.js'
import type { Handles } from './handles.js'
import { OverdueClaims } from './overdue-claims.js'
import { QueuedReleases } from './queued-releases.js'
import type { SessionRequests } from './requests.js'

/**
 * Releases the claims of an open session: while the program waits, in the background, or when a maximum hold
 * is exceeded.
 */
export class SessionReleases {
  readonly queued = new QueuedReleases()
  readonly cooldowns: OwedCooldowns
  readonly overdue: OverdueClaims
  readonly #session: HandleSession
  readonly #handles: Handles
  readonly #requests: SessionRequests

  constructor(session: HandleSession, handles: Handles, requests: SessionRequests) {
    this.#session = session
    this.#handles = handles
    this.#requests = requests
    this.cooldowns = new OwedCooldowns(session.clock)
    this.overdue = new OverdueClaims(requests, this.cooldowns)
  }

  release(held: HeldClaim, effects?: ReleaseEffects, onSlow?: () => void): Promise<ReleaseOutcome> {
    const { clock, connectTimeoutMs } = this.#session
    if (effects === undefined) this.#handles.delete(held)
    const outcome = new Promise<ReleaseOutcome>((resolve, reject) => {
      const over = (outcome: ReleaseOutcome): void => {
        this.#handles.delete(held)
        resolve(outcome)
      }
      const onFailed = (error: LockkeeperError): void => {
        if (isClaimGone(error)) over('lost')
        else reject(error)
      }
      const operation = releaseOf(held.token, effects)
      assertFits(operation)
      const limitMs = onSlow && clock.nowMs() + connectTimeoutMs
      const onResult = (result: OperationResponse): void =>
        over(operation.$case !== 'finish' || isRecorded(result) ? 'released' : 'lost')
      this.#requests.submit(operation, { onResult, onFailed }, limitMs, onSlow)
    })
    // Avoid an unhandled rejection if the caller does not wait for the release.
    outcome.catch(() => undefined)
    return outcome
  }

  queue(held: HeldClaim, claim: AcquireRequest): boolean {
    // A reentered claim is not released in the background, because its outer release, which may carry a
    // cooldown, could overtake this one.
    if (this.queued.isFull || (claim.reentrant && this.#handles.hasSeveralOf(held.token))) return false
    const report = (outcome: ReleaseOutcome): void => {
      if (outcome === 'released' || this.#session.leaseState() === 'lost') return
      this.#session.keeper.emit({
        kind: 'forced',
        error: LockLostError.of(held, 'it was taken by force', ''),
      })
    }
    this.queued.add(claim, held.releaseWith().then(report))
    return true
  }

  /**
   * Gives up a claim that has exceeded its maximum hold. The release's cooldown gives its work `marginMs` to
   * stop (P6).
   */
  endOverdue(held: HeldClaim, owner: string, maxHoldMs: number, marginMs: number): void {
    const cooldownMs = Math.min(Math.ceil(marginMs) + held.entry.lockDelayMs, KEPT_MS_MAX)
    if (held.hasLimit)
      this.#session.keeper.report(
        troubleReport('maxHold', held.names, LockLostError.overdue(held, maxHoldMs).message),
      )
    this.#handles.lose(held, {
      errorOf: (each) => LockLostError.overdue(each, maxHoldMs),
      free: this.overdue.releaser(held.token, owner, held.names, cooldownMs),
    })
  }
}
