import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { type Claim, LinkedClaims, type QueuePlace } from '../names/queues.js'

/** Indexes queue keys by name and key, and maintains `Queue.keys`. Other claims are ignored. */
export class QueueKeys {
  readonly #byPath: LinearHashMap<QueuePlace>

  constructor(hashSeed: number) {
    this.#byPath = new LinearHashMap(hashSeed)
  }

  get size(): number {
    return this.#byPath.size
  }

  get(name: string, key: string): Claim | undefined {
    return this.#byPath.get(pathOf(name, key))?.claim
  }

  /** The claim must already be in its queue, and be newer than all other keys. */
  add(claim: Claim): void {
    if (!claim.keyed?.key) return
    const { queue } = claim.places[0]!
    const place = { claim, queue, previous: undefined, next: undefined }
    queue.extras.keys ??= new LinkedClaims()
    queue.extras.keys.append(place)
    this.#byPath.set(pathOf(queue.name, claim.keyed.key), place)
  }

  remove({ keyed, names }: Claim): void {
    if (!keyed?.key) return
    const path = pathOf(names[0]!, keyed.key)
    const place = this.#byPath.get(path)!
    this.#byPath.delete(path)
    place.queue.keys!.remove(place)
    if (place.queue.keys!.count === 0) place.queue.extras.keys = undefined
  }
}

/**
 * Returns a unique string for a key. For a queue key, it contains a line break, so it never equals a name.
 */
export function pathOf(name: string, key: string): string {
  return key === '' ? name : `${name}\n${key}`
}
