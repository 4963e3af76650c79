import { OrderedKeys } from '../collections/ordered-keys.js'
import { PagedMap } from '../collections/paged-map.js'

/** With this many ranks or fewer, looking at each is faster than an order, which takes memory as well. */
const UNORDERED_MAX = 16
/** Few, because the claims of one log entry may read the ranks of a thousand queues. */
const CHANGED_MAX = 16

/**
 * One value for each rank of a queue. Priorities are few, but there may be as many ranks as claims: each successor that
 * waits has its own.
 */
export class RankMap<V> {
  readonly #values = new PagedMap<V>()
  /** Undefined until there are many ranks. */
  #ranks: OrderedKeys<number> | undefined = undefined

  get(rank: number): V | undefined {
    return this.#values.get(rank)
  }

  set(rank: number, value: V): void {
    const { size } = this.#values
    this.#values.set(rank, value)
    if (this.#values.size === size) return
    if (this.#ranks === undefined && size === UNORDERED_MAX) this.#ranks = this.#inOrder()
    else this.#ranks?.toggle(rank)
  }

  delete(rank: number): void {
    if (this.#values.delete(rank)) this.#ranks?.toggle(rank)
  }

  /** The value of the lowest rank that is at least this. */
  from(rank: number): V | undefined {
    let nearest = Number.POSITIVE_INFINITY
    if (this.#ranks !== undefined) [nearest = nearest] = this.#ranks.from(rank)
    else for (const known of this.#values.keys()) if (known >= rank && known < nearest) nearest = known
    return this.#values.get(nearest)
  }

  #inOrder(): OrderedKeys<number> {
    const ranks = new OrderedKeys<number>((rank) => rank, CHANGED_MAX)
    for (const rank of this.#values.keys()) ranks.toggle(rank)
    return ranks
  }
}
