import { LinearHashMap } from '../../collections/linear-hash-map.js'
import { type Claim, LinkedClaims, type QueuePlace } from '../names/queues.js'

/** Finds each queue key by its name and key, and keeps `Queue.keys`. Other claims are ignored. */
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

  /** The claim must be in its queue, and newer than all others. */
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

/** One text for each key. It is not a valid name unless `key` is empty, because names have no control characters. */
export function pathOf(name: string, key: string): string {
  return key === '' ? name : `${name}\n${key}`
}
