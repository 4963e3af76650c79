import type { Held, ReleaseOutcome } from '../../handles/held.js'
import { HeldClaim } from '../../handles/held-claim.js'

/** A candidate that leads, or waits to. */
export interface Candidate {
  /** To hand over to it. Orders candidates by arrival. */
  readonly id: number
  /** The value it campaigned with, or has proclaimed since. */
  readonly value: string
  /** Its fencing token if it leads; otherwise 0. */
  readonly token: number
  readonly session: number
  readonly label: string
}

/** Held by the leader. `release()` and `resign()` are the same. */
export interface Leadership extends Held {
  /** By the clock at this moment: false before anyone else can lead, unless leadership was taken by force. Check it before a write that matters. */
  readonly isLeader: boolean
  /** Replaces the value that others can see. */
  proclaim(value: string): Promise<void>
  /** The first of the other candidates leads next. */
  resign(): Promise<ReleaseOutcome>
  /**
   * Makes this candidate the next leader, whatever its place. Rejects with a `RefusedError` `INVALID` if it is not a candidate any more;
   * this program then still leads.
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
