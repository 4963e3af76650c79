import type { Held, ReleaseOutcome } from '../../handles/held.js'
import { HeldClaim } from '../../handles/held-claim.js'

/** A candidate that leads or waits to lead. */
export interface Candidate {
  /** Identifies the candidate in `handOver()`. Ids increase in order of arrival. */
  readonly id: number
  /** The value that the candidate campaigned with, or last proclaimed. */
  readonly value: string
  /** The fencing token if the candidate leads; otherwise 0. */
  readonly token: number
  readonly session: number
  readonly label: string
}

/** The leader's handle. `release()` and `resign()` are the same. */
export interface Leadership extends Held {
  /**
   * Checks the clock on each read, and turns false before anyone else can lead, unless the leadership is
   * taken by force. Check it before an important write.
   */
  readonly isLeader: boolean
  /** Replaces the value that others can see. */
  proclaim(value: string): Promise<void>
  /** Steps down, so that the first waiting candidate leads. */
  resign(): Promise<ReleaseOutcome>
  /**
   * Makes `to` the next leader, whatever its place in the queue. Rejects with a `RefusedError` `INVALID` if
   * it has stopped being a candidate; this program then still leads.
   */
  handOver(to: Candidate | number): Promise<ReleaseOutcome>
}

export class HeldLeadership extends HeldClaim implements Leadership {
  get isLeader(): boolean {
    return this.isHeld
  }

  async proclaim(value: string): Promise<void> {
    await this.update(value)
  }

  resign(): Promise<ReleaseOutcome> {
    return this.release()
  }

  handOver(to: Candidate | number): Promise<ReleaseOutcome> {
    const successor = typeof to === 'number' ? to : to.id
    return this.releaseWith({ successor })
  }
}
