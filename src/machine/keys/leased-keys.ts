import { IdMap } from '../../collections/id-map.js'
import { hashOfKey } from '../../collections/linear-hash-map.js'
import { OrderedKeys } from '../../collections/ordered-keys.js'
import type { SessionId } from '../commands/command.js'
import type { Claim } from '../names/queues.js'

const QUEUED = 'q'
const RAW = 'r'

/**
 * A sorted index of the keys that have a lease, so that a read by prefix need not pass over other claims.
 * Only reads use it.
 */
export class LeasedKeys {
  readonly #entries: OrderedKeys<string>
  readonly #byId = new IdMap<Claim>()
  readonly #isLease: (session: SessionId) => boolean

  constructor(hashSeed: number, isLease: (session: SessionId) => boolean) {
    this.#entries = new OrderedKeys((entry) => hashOfKey(hashSeed, entry))
    this.#isLease = isLease
  }

  add(claim: Claim): void {
    if (claim.keyed === undefined || !this.#isLease(claim.session)) return
    this.#byId.add(claim.id, claim)
    this.#entries.toggle(entryOf(claim))
  }

  remove(claim: Claim): void {
    if (claim.keyed === undefined || this.#byId.get(claim.id) === undefined) return
    this.#byId.delete(claim.id)
    this.#entries.toggle(entryOf(claim))
  }

  /** Yields the keys whose names begin with `name + rest`, except the queue keys of `name` itself. */
  *below(name: string, rest: string): Generator<Claim, void> {
    const prefix = name + rest
    for (const entry of this.#entries.from(rest === '' ? `${name}\n${RAW}` : prefix)) {
      if (!entry.startsWith(prefix)) return
      yield this.#byId.get(Number(entry.slice(entry.lastIndexOf('\n') + 2)))!
    }
  }
}

/**
 * Returns a key's index entry. A line break sorts before any character of a name, so a name's queue keys come
 * first, then its raw key, and then longer names.
 */
function entryOf({ names, keyed, id }: Claim): string {
  return `${names[0]}\n${keyed!.key === '' ? RAW : QUEUED}${id}`
}
