import type { Replica } from '../../replica/replica.js'

/** Clients renew a session when a third of its TTL has passed. If less than this part is left, something holds them up. */
const PART_LEFT = 1 / 2
/** With less than this part left, a renewal is reported as late. */
const REPORTED_PART_LEFT = 1 / 3
/** This many late renewals within one period are overload, and not a few clients with a habit of their own. */
const OVERLOAD = { lateRenewals: 2_000, periodMs: 2_000 } as const

/** Counts the renewals that this node has received late: the client, its network or this node is slow, and may soon lose sessions. */
export class LateRenewals {
  readonly #replica: Pick<Replica, 'machine' | 'clusterNow'>
  #count = 0
  #current = new LatePeriod(0)
  #previous = this.#current

  constructor(replica: Pick<Replica, 'machine' | 'clusterNow'>) {
    this.#replica = replica
  }

  get count(): number {
    return this.#count
  }

  onRenewal(id: number): void {
    const session = this.#replica.machine.sessions.get(id)
    if (session === undefined) return
    const nowMs = this.#replica.clusterNow()
    const partLeft = (session.expiry.at - nowMs) / session.ttlMs
    if (!(partLeft < PART_LEFT)) return
    if (partLeft < REPORTED_PART_LEFT) this.#count++
    if (nowMs - this.#current.sinceMs >= OVERLOAD.periodMs) {
      this.#previous = this.#current
      this.#current = new LatePeriod(nowMs)
    }
    this.#current.count++
    this.#current.users.add(session.principal.name)
  }

  /**
   * Whether a further session of this user would endanger those that exist. Users whose renewals are on time are not
   * affected, so a slow client can't keep others from opening sessions.
   */
  isOverloadedFor(user: string): boolean {
    const nowMs = this.#replica.clusterNow()
    return this.#current.overloads(user, nowMs) || this.#previous.overloads(user, nowMs)
  }
}

/** The late renewals of one period. They count until the end of the next one. */
class LatePeriod {
  readonly users = new Set<string>()
  count = 0

  constructor(readonly sinceMs: number) {}

  overloads(user: string, nowMs: number): boolean {
    return (
      this.count >= OVERLOAD.lateRenewals &&
      nowMs - this.sinceMs < 2 * OVERLOAD.periodMs &&
      this.users.has(user)
    )
  }
}
