import type { Replica } from '../../replica/replica.js'

/**
 * A renewal is late if less than this fraction of the TTL is left. Clients normally renew when two thirds are
 * left.
 */
const PART_LEFT = 1 / 3

/**
 * Counts the renewals that reach this node late. They show that a slow client, network or node may soon cause
 * sessions to expire.
 */
export class LateRenewals {
  readonly #replica: Pick<Replica, 'machine' | 'clusterNow'>
  #count = 0

  constructor(replica: Pick<Replica, 'machine' | 'clusterNow'>) {
    this.#replica = replica
  }

  get count(): number {
    return this.#count
  }

  onRenewal(id: number): void {
    const session = this.#replica.machine.sessions.get(id)
    if (session === undefined) return
    if (session.expiry.at - this.#replica.clusterNow() < session.ttlMs * PART_LEFT) this.#count++
  }
}
