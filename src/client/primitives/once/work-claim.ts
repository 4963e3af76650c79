import type { LockkeeperError } from '../../errors.js'
import type { HandleEvent } from '../../handles/handle-state.js'
import { HeldClaim } from '../../handles/held-claim.js'
import { LOST_KEYS, type WorkKind } from '../../shutdown/running-work.js'

/** The handle of a key of `once()`. */
export class WorkClaim extends HeldClaim {
  /** True once strict work may have taken effect. */
  hasBegun = false
  /** True while a request that would begin strict work has had no reply. */
  isInDoubt = false
  #endLostWork: (() => void) | undefined

  /** True if the cluster may count its work as begun. */
  get isStrict(): boolean {
    return !this.request.repeatable
  }

  get sessionId(): number {
    return this.session.id
  }

  /** Turns a repeatable claim into a strict one. Resolves with false if the work must not begin. Never rejects. */
  async makeStrict(): Promise<boolean> {
    this.request.repeatable = false
    this.isInDoubt = true
    const value = { ...this.request, ifAvailable: true }
    const reply = await this.session.call({ $case: 'acquire', value }).catch(() => undefined)
    this.isInDoubt = reply === undefined
    this.hasBegun = reply?.$case === 'acquire' && reply.value.token === this.token && this.isHeld
    return this.hasBegun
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

  /** The end of its session would make the key unknown, although nothing has run. */
  override beforeCutOff(): void {
    if (this.isStrict && !this.hasBegun && !this.isReleasing) this.request.withdraw?.(0)
  }
}
