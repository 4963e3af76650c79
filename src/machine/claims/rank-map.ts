import { OrderedKeys } from '../../collections/ordered-keys.js'
import { PagedMap } from '../../collections/paged-map.js'

/**
 * The sorted ranks buffer only this many changes, because a read must apply them first, and one log entry may
 * read a thousand queues.
 */
const CHANGED_MAX = 16

/**
 * A sorted map from the ranks in a queue to values. Priorities are few, but each waiting successor has its
 * own rank, so there may be as many ranks as claims.
 */
export class RankMap<V> {
  readonly #values = new PagedMap<V>()
  readonly #ranks = new OrderedKeys<number>((rank) => rank, CHANGED_MAX)

  get(rank: number): V | undefined {
    return this.#values.get(rank)
  }

  set(rank: number, value: V): void {
    const { size } = this.#values
    this.#values.set(rank, value)
    if (this.#values.size > size) this.#ranks.toggle(rank)
  }

  delete(rank: number): void {
    if (this.#values.delete(rank)) this.#ranks.toggle(rank)
  }

  from(rank: number): V | undefined {
    const [nearest] = this.#ranks.from(rank)
    return nearest === undefined ? undefined : this.#values.get(nearest)
  }
}
