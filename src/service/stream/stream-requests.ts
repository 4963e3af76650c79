import { LinkedList } from '../../collections/linked-list.js'
import { PagedMap } from '../../collections/paged-map.js'
import type { ClaimId } from '../../machine/commands/command.js'
import type { PendingRequest } from '../requests/pending-request.js'

/**
 * The requests of a stream that have no reply yet. A Set is avoided, because the Sets of many streams could
 * all resize at once and block the event loop.
 */
export class StreamRequests {
  readonly #all = new LinkedList<PendingRequest>()
  /** The claims that wait in a queue, by slot. It is created on first use, because most streams have none. */
  #queued: PagedMap<ClaimId> | undefined

  get size(): number {
    return this.#all.size
  }

  get oldest(): PendingRequest | undefined {
    return this.#all.oldest
  }

  add(request: PendingRequest): void {
    this.#all.append(request)
  }

  /** Drops the request if it is a copy of one that already waits, because one reply is enough. */
  onQueued(request: PendingRequest, claim: ClaimId): void {
    this.#queued ??= new PagedMap()
    if (this.#queued.get(request.slot) !== claim) return this.#queued.set(request.slot, claim)
    request.leave()
    this.#unlink(request)
  }

  remove(request: PendingRequest): void {
    const { slot, claim } = request
    if (claim !== undefined && this.#queued?.get(slot) === claim) this.#queued.delete(slot)
    this.#unlink(request)
  }

  #unlink(request: PendingRequest): void {
    if (this.#all.has(request)) this.#all.remove(request)
  }
}
