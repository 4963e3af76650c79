import { backoffMs } from '../../platform/backoff.js'
import type { Clock, Timer } from '../../platform/clock.js'

const RETRY_FIRST_MS = 50
const RETRY_MAX_MS = 500
/** While the cluster is full, only this many postponed requests are retried in each round. */
const PROBES_MAX = 32

interface Resender<Request> {
  send(request: Request): void
  findNode(): void
}

/**
 * Holds the requests that got a transient refusal, and resends them with backoff. It also looks for another
 * node, at growing intervals, unless every node would refuse.
 */
export class PostponedRequests<Request> {
  readonly #clock: Clock
  readonly #random: () => number
  readonly #resender: Resender<Request>
  readonly #ofNode = new Set<Request>()
  /** The requests that every node would refuse, oldest refusal first. */
  readonly #waitingForRoom = new Set<Request>()
  #timer: Timer | undefined
  #rounds = 0
  #nodeRounds = 0
  #probes = PROBES_MAX

  constructor(clock: Clock, random: () => number, resender: Resender<Request>) {
    this.#clock = clock
    this.#random = random
    this.#resender = resender
  }

  get size(): number {
    return this.#ofNode.size + this.#waitingForRoom.size
  }

  has(request: Request): boolean {
    return this.#ofNode.has(request) || this.#waitingForRoom.has(request)
  }

  add(request: Request, isOnEveryNode: boolean): void {
    if (isOnEveryNode) {
      this.#waitingForRoom.add(request)
      this.#probes = PROBES_MAX
    } else {
      const isFirstOfRound = this.#ofNode.size === 0
      this.#ofNode.add(request)
      if (isFirstOfRound && isPowerOfTwo(++this.#nodeRounds)) this.#resender.findNode()
    }
    this.#schedule()
  }

  /** Called when a postponed request succeeds. The next round then retries all the others. */
  onAccepted(): void {
    this.#rounds = 0
    this.#nodeRounds = 0
    this.#probes = Number.POSITIVE_INFINITY
  }

  /** Resends a request at once if it is waiting for room in the cluster. */
  hurry(request: Request): void {
    if (this.#waitingForRoom.delete(request)) this.#resender.send(request)
  }

  delete(request: Request): void {
    if (this.size > 0 && !this.#ofNode.delete(request)) this.#waitingForRoom.delete(request)
  }

  clear(): void {
    this.#ofNode.clear()
    this.#waitingForRoom.clear()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #schedule(): void {
    if (this.#timer !== undefined) return
    const pauseMs = backoffMs(this.#rounds++, RETRY_FIRST_MS, RETRY_MAX_MS, this.#random)
    this.#timer = this.#clock.after(pauseMs, () => this.#sendDue())
  }

  #sendDue(): void {
    this.#timer = undefined
    const due = [...this.#ofNode]
    this.#ofNode.clear()
    let probes = this.#probes
    for (const request of this.#waitingForRoom) {
      if (probes-- === 0) break
      this.#waitingForRoom.delete(request)
      due.push(request)
    }
    if (this.#waitingForRoom.size > 0) this.#schedule()
    for (const request of due) this.#resender.send(request)
  }
}

function isPowerOfTwo(n: number): boolean {
  return (n & (n - 1)) === 0
}
