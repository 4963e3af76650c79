import { OrderedKeys } from '../../collections/ordered-keys.js'
import { PagedMap } from '../../collections/paged-map.js'

/** Few, because the claims of one log entry may read the ranks of a thousand queues. */
const CHANGED_MAX = 16

/**
 * One value for each rank of a queue. Priorities are few, but there may be as many ranks as claims: each successor that
 * waits has its own.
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

  /** The value of the lowest rank that is at least this. */
  from(rank: number): V | undefined {
    const [nearest] = this.#ranks.from(rank)
    return nearest === undefined ? undefined : this.#values.get(nearest)
  }
}
