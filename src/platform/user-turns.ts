import { type Linked, LinkedList } from '../collections/linked-list.js'

/** What a user may take before it is the next one's turn. */
export const QUANTUM_MS = 0.125
/** A measured time includes garbage collections and other processes, for which a user should not wait many rounds. */
export const CHARGE_MS_MAX = 2

/** Something that waits for its turn. `user` must not change meanwhile. */
export interface UserItem<Item> extends Linked<Item> {
  readonly user: string
}

interface Share<Item extends Linked<Item>> extends Linked<Share<Item>> {
  readonly user: string
  readonly items: LinkedList<Item>
  /** Negative if its last step took longer than its turn. */
  leftMs: number
}

/**
 * A queue that divides time equally among users, however many items each has and however long they take (deficit round robin,
 * Shreedhar and Varghese 1996). The items of one user keep their order. Unlike in a `FairQueue`, the cost of an item is known only
 * afterwards, and items can be removed.
 */
export class UserTurns<Item extends UserItem<Item>> {
  /** A user without items stays until its debt is paid. Otherwise it could avoid that by adding one item at a time. */
  readonly #byUser = new Map<string, Share<Item>>()
  /** It is the first one's turn. */
  readonly #order = new LinkedList<Share<Item>>()
  #size = 0

  get isEmpty(): boolean {
    return this.#size === 0
  }

  has(item: Item): boolean {
    return this.#byUser.get(item.user)?.items.has(item) ?? false
  }

  append(item: Item): void {
    const share = this.#byUser.get(item.user) ?? this.#addUser(item.user)
    share.items.append(item)
    this.#size++
  }

  remove(item: Item): void {
    this.#byUser.get(item.user)!.items.remove(item)
    this.#size--
  }

  /** Removes and returns the next item. */
  take(): Item | undefined {
    while (this.#size > 0) {
      const share = this.#order.oldest!
      const item = share.items.oldest
      if (item !== undefined && share.leftMs > 0) {
        this.remove(item)
        return item
      }
      this.#endTurn(share)
    }
    return undefined
  }

  /** The item that `take` returned last has taken this long. */
  charge(ms: number): void {
    this.#order.oldest!.leftMs -= Math.min(ms, CHARGE_MS_MAX)
  }

  #addUser(user: string): Share<Item> {
    const items = new LinkedList<Item>()
    const share = { user, items, leftMs: QUANTUM_MS, previous: undefined, next: undefined }
    this.#byUser.set(user, share)
    this.#order.append(share)
    return share
  }

  #endTurn(share: Share<Item>): void {
    this.#order.remove(share)
    if (share.leftMs > 0) return void this.#byUser.delete(share.user)
    share.leftMs += QUANTUM_MS
    this.#order.append(share)
  }
}
