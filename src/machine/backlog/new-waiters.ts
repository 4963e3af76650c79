import type { Claim } from '../names/queues.js'
import type { GrantQueue } from './grant-queue.js'

/**
 * The waiters that the present piece of work may have made grantable. It examines them itself, so they don't wait in
 * the grant queue behind those of larger work. Between entries there are none.
 */
export class NewWaiters {
  readonly #grantQueue: GrantQueue
  #isOpen = false
  /** The rest of the round that is being examined, the next one last. */
  #round: Claim[] = []
  #added: Claim[] = []

  constructor(grantQueue: GrantQueue) {
    this.#grantQueue = grantQueue
  }

  /** Until `close`, waiters are kept here. Otherwise they go to the grant queue. */
  open(): void {
    this.#isOpen = true
  }

  /** Leaves the rest to the grant queue. */
  close(): void {
    this.#isOpen = false
    for (let claim = this.take(); claim !== undefined; claim = this.take()) this.#grantQueue.add(claim)
  }

  add(claim: Claim): void {
    if (this.#isOpen) this.#added.push(claim)
    else this.#grantQueue.add(claim)
  }

  /** The next one that still waits. They come in rounds, and within a round the oldest one first. */
  take(): Claim | undefined {
    for (;;) {
      if (this.#round.length === 0) {
        if (this.#added.length === 0) return undefined
        ;[this.#round, this.#added] = [this.#added.sort(newestFirst), this.#round]
      }
      const claim = this.#round.pop()!
      if (claim !== this.#round.at(-1) && claim.token === undefined && !claim.isGone) return claim
    }
  }
}

function newestFirst(a: Claim, b: Claim): number {
  return b.id - a.id
}
