import { type Linked, LinkedList } from './linked-list.js'

/** The time that a user gets in one round. */
export const QUANTUM_MS = 0.125
/** A measured time includes garbage collections and other processes, for which a user should not wait many rounds. */
export const CHARGE_MS_MAX = 2

/** An item in a scheduler. It is linked to the other items of its user. */
export interface Scheduled<Item> extends Linked<Scheduled<Item>> {
  readonly item: Item
  readonly share: UserShare<Item>
  readonly arrival: Arrival<Item>
}

/** The place of an item in the list of all users' items, which is in the order of arrival. */
interface Arrival<Item> extends Linked<Arrival<Item>> {
  readonly share: UserShare<Item>
}

interface UserShare<Item> extends Linked<UserShare<Item>> {
  readonly user: string
  readonly items: LinkedList<Scheduled<Item>>
  /** Of its quantum. Negative after an item that took longer. */
  leftMs: number
}

/**
 * Decides which item runs next. Half of the time is divided equally among users, by the time that their items take
 * (deficit round robin, Shreedhar and Varghese 1996). The other half goes to the oldest items: otherwise a service with a thousand
 * connections would get no more than any busy user with one. The items of one user keep their order.
 *
 * Unlike in a `FairQueue`, the cost of an item is known only afterwards, and items can be removed.
 */
export class FairScheduler<Item> {
  /** A user without items stays until its debt is paid. Otherwise it could avoid that by adding one item at a time. */
  readonly #byUser = new Map<string, UserShare<Item>>()
  /** The first one is being served. */
  readonly #shares = new LinkedList<UserShare<Item>>()
  readonly #arrivals = new LinkedList<Arrival<Item>>()
  /** The time that was divided among users, less the time that went to the oldest items. */
  #balanceMs = 0

  get isEmpty(): boolean {
    return this.#arrivals.size === 0
  }

  add(user: string, item: Item): Scheduled<Item> {
    const share = this.#byUser.get(user) ?? this.#addUser(user)
    const arrival = { share, previous: undefined, next: undefined }
    const scheduled = { item, share, arrival, previous: undefined, next: undefined }
    this.#arrivals.append(arrival)
    share.items.append(scheduled)
    return scheduled
  }

  /** It must not have been taken or removed before. */
  remove(scheduled: Scheduled<Item>): void {
    this.#arrivals.remove(scheduled.arrival)
    scheduled.share.items.remove(scheduled)
  }

  /** Removes and returns the next item. */
  take(): Item | undefined {
    if (this.isEmpty) return undefined
    const share = this.#balanceMs > 0 ? this.#arrivals.oldest!.share : this.#nextShare()
    const scheduled = share.items.oldest!
    this.remove(scheduled)
    return scheduled.item
  }

  /** The item that `take` returned last has run for this long. */
  charge(ms: number): void {
    const chargedMs = Math.min(ms, CHARGE_MS_MAX)
    if (this.#balanceMs > 0) this.#balanceMs -= chargedMs
    else {
      this.#balanceMs += chargedMs
      this.#shares.oldest!.leftMs -= chargedMs
    }
  }

  #addUser(user: string): UserShare<Item> {
    const items = new LinkedList<Scheduled<Item>>()
    const share = { user, items, leftMs: QUANTUM_MS, previous: undefined, next: undefined }
    this.#byUser.set(user, share)
    this.#shares.append(share)
    return share
  }

  /** Goes on to the first user that has items and time left. There must be items. */
  #nextShare(): UserShare<Item> {
    for (;;) {
      const share = this.#shares.oldest!
      if (share.leftMs > 0 && share.items.size > 0) return share
      this.#shares.remove(share)
      if (share.leftMs > 0) this.#byUser.delete(share.user)
      else {
        share.leftMs += QUANTUM_MS
        this.#shares.append(share)
      }
    }
  }
}
