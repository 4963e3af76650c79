import type { Claim } from '../names/queues.js'
import type { GrantQueue } from './grant-queue.js'

/**
 * The waiters that the current command or backlog step may have made grantable. They are examined right away,
 * instead of waiting in the grant queue behind larger work. There are none between entries.
 */
export class NewWaiters {
  readonly #grantQueue: GrantQueue
  #isOpen = false
  #round: Claim[] = []
  #added: Claim[] = []

  constructor(grantQueue: GrantQueue) {
    this.#grantQueue = grantQueue
  }

  /**
   * From now until `close`, added waiters are kept here. `close` moves the unexamined ones to the grant
   * queue.
   */
  open(): void {
    this.#isOpen = true
  }

  close(): void {
    this.#isOpen = false
    for (let claim = this.take(); claim !== undefined; claim = this.take()) this.#grantQueue.add(claim)
  }

  add(claim: Claim): void {
    if (this.#isOpen) this.#added.push(claim)
    else this.#grantQueue.add(claim)
  }

  /** Takes the next claim that still waits. Claims are taken in rounds, oldest first within a round. */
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
