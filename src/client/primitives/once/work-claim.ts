import type { LockkeeperError } from '../../errors.js'
import type { HandleEvent } from '../../handles/handle-state.js'
import { HeldClaim } from '../../handles/held-claim.js'
import { LOST_KEYS, type WorkKind } from '../../shutdown/running-work.js'

/** The handle of work whose outcome the cluster records: a key of `once()`, or a scheduled run. */
export class WorkClaim extends HeldClaim {
  /** True once strict work may have taken effect. */
  hasBegun = false
  #endLostWork: (() => void) | undefined

  /** True if the work must not be repeated once it has begun. */
  get isStrict(): boolean {
    return !this.request.repeatable
  }

  /** True if the claim's own session can still record the outcome together with the release. */
  get canFinish(): boolean {
    return this.handleState === 'kept' || (this.handleState === 'live' && this.state !== 'lost')
  }

  override beginWork(kind: WorkKind): () => void {
    const end = super.beginWork(kind)
    return () => {
      end()
      this.#endLostWork?.()
      this.#endLostWork = undefined
    }
  }

  override transition(event: HandleEvent, error?: LockkeeperError): void {
    const { work } = this.session.keeper.shutdown
    if (event === 'lose' && work.runsUnder(this, 'context'))
      this.#endLostWork ??= work.begin(LOST_KEYS, 'block')
    super.transition(event, error)
  }

  /**
   * Withdraws work that has not begun. Otherwise the end of the session would mark its outcome as unknown.
   */
  override beforeCutOff(): void {
    if (this.isStrict && !this.hasBegun && !this.isReleasing) this.request.withdraw?.(0)
  }
}
