import { type Linked, LinkedList } from './linked-list.js'

/** The running time that a user gets in each round of a `FairScheduler`. */
export const QUANTUM_MS = 0.125
/**
 * The most time that is charged for one item. A measurement may include garbage collection or other
 * processes, which should not cost a user many rounds.
 */
export const CHARGE_MS_MAX = 2

export interface Scheduled<Item> extends Linked<Scheduled<Item>> {
  readonly item: Item
  readonly share: UserShare<Item>
  readonly arrival: Arrival<Item>
}

/** The place of an item in the list of all items, which is in order of arrival. */
interface Arrival<Item> extends Linked<Arrival<Item>> {
  readonly share: UserShare<Item>
}

interface UserShare<Item> extends Linked<UserShare<Item>> {
  readonly user: string
  readonly items: LinkedList<Scheduled<Item>>
  /** The time left of the user's quantum. It is negative after an item has overrun the quantum. */
  leftMs: number
}

/**
 * Decides which item runs next. Half of the time is divided equally among users (deficit round robin,
 * Shreedhar and Varghese 1996). The other half goes to the oldest items: otherwise a service with a thousand
 * connections would get no more time than a busy user with one. The items of one user keep their order.
 *
 * Unlike in a `FairQueue`, the cost of an item is known only after it has run, and items can be removed.
 */
export class FairScheduler<Item> {
  /**
   * A user without items stays here until its overrun is paid off. Otherwise it could escape the charge by
   * adding one item at a time.
   */
  readonly #byUser = new Map<string, UserShare<Item>>()
  /** The users in round-robin order. The first is being served. */
  readonly #shares = new LinkedList<UserShare<Item>>()
  readonly #arrivals = new LinkedList<Arrival<Item>>()
  /** The time spent in round robin, minus the time spent on the oldest items. */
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

  /** The item must still be in the scheduler. */
  remove(scheduled: Scheduled<Item>): void {
    this.#arrivals.remove(scheduled.arrival)
    scheduled.share.items.remove(scheduled)
  }

  take(): Item | undefined {
    if (this.isEmpty) return undefined
    const share = this.#balanceMs > 0 ? this.#arrivals.oldest!.share : this.#nextShare()
    const scheduled = share.items.oldest!
    this.remove(scheduled)
    return scheduled.item
  }

  /** Records the running time of the item that `take` returned last. */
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

  /** Advances to the first user that has items and time left. The scheduler must not be empty. */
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
