import { LinkedList } from '../../collections/linked-list.js'
import type { Claim } from '../names/queues.js'

export class SessionClaims extends LinkedList<Claim> {
  #heldCount = 0

  get heldCount(): number {
    return this.#heldCount
  }

  /** The claim must be newer than all other claims of the session. */
  override append(claim: Claim): void {
    super.append(claim)
    if (claim.token !== undefined) this.#heldCount++
  }

  onGranted(): void {
    this.#heldCount++
  }

  override remove(claim: Claim): void {
    super.remove(claim)
    if (claim.token !== undefined) this.#heldCount--
  }
}
