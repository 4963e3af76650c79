import { LinkedList } from '../../collections/linked-list.js'
import type { Claim } from '../names/queues.js'

/** The claims of one session, ordered by id. */
export class SessionClaims extends LinkedList<Claim> {
  #heldCount = 0

  /** The number of claims that are held. */
  get heldCount(): number {
    return this.#heldCount
  }

  /** The claim must be newer than all others. */
  override append(claim: Claim): void {
    super.append(claim)
    if (claim.token !== undefined) this.#heldCount++
  }

  /** One of the waiting claims is granted. */
  onGranted(): void {
    this.#heldCount++
  }

  override remove(claim: Claim): void {
    super.remove(claim)
    if (claim.token !== undefined) this.#heldCount--
  }
}
