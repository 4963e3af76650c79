import type { Replica } from '../../replica/replica.js'

/** Clients renew a session when a third of its TTL has passed. With less than this part left, a renewal is late. */
const PART_LEFT = 1 / 3

/** Counts the renewals that this node has received late: the client, its network or this node is slow, and may soon lose sessions. */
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
