import { type Linked, LinkedList } from '../../../collections/linked-list.js'
import type { Clock } from '../../../platform/clock.js'
import type { Problem, RenewalChannel } from '../../ports.js'
import { type WaitingLease, WaitingLeases } from '../../renewal/waiting-leases.js'

/**
 * The most hellos in flight to one address. That is enough to fill a log entry, without holding up the
 * renewals behind them.
 */
export const HELLOS_MAX = 256

export interface HelloTurn extends Linked<HelloTurn> {
  /** The lease to renew while waiting; undefined unless the session is open and this process renews it. */
  readonly lease: WaitingLease | undefined
  /** The cluster and credential of the session's last stream. */
  readonly identity: string
  start(): void
  /** Called instead of `start` if an earlier hello to this address has timed out. */
  fail(problem: Problem): void
}

/** The queues, by clock and then by address. All sessions of a process share one clock. */
const queues = new WeakMap<Clock, Map<string, HelloQueue>>()

/**
 * Limits the hellos that one process has in flight to one address. When a node fails, all its sessions move
 * at once, and a hello costs far more than a batched renewal. So sessions queue here, existing ones before
 * new ones. Those that wait are renewed in batches over the connections of those already welcomed.
 */
export class HelloQueue {
  readonly #clock: Clock
  readonly #address: string
  readonly #resuming = new LinkedList<HelloTurn>()
  readonly #opening = new LinkedList<HelloTurn>()
  /** The leases of the waiting sessions, by `HelloTurn.identity`. */
  readonly #leases = new Map<string, WaitingLeases>()
  #started = 0
  #isAdmitting = false
  #isCrowded = false

  private constructor(clock: Clock, address: string) {
    this.#clock = clock
    this.#address = address
  }

  /**
   * Returns the queue for this address. Call `enter` on it at once, because only `leave` removes an empty
   * queue.
   */
  static at(clock: Clock, address: string): HelloQueue {
    const byAddress = queues.get(clock) ?? new Map<string, HelloQueue>()
    const queue = byAddress.get(address) ?? new HelloQueue(clock, address)
    queues.set(clock, byAddress.set(address, queue))
    return queue
  }

  /** Whether a session has had to wait since the queue was last empty. */
  get isCrowded(): boolean {
    return this.#isCrowded
  }

  /** Queues a session's hello, and may start it synchronously if there is room. */
  enter(turn: HelloTurn): void {
    this.#listOf(turn).append(turn)
    if (turn.lease !== undefined) {
      const leases = this.#leases.get(turn.identity) ?? new WaitingLeases()
      this.#leases.set(turn.identity, leases)
      leases.add(turn.lease)
    }
    if (!this.#isAdmitting) this.#admit()
  }

  /**
   * Call this once for each `enter`, when the hello fails, is given up or is welcomed. After a welcome, pass
   * the new channel.
   */
  leave(turn: HelloTurn, channel?: RenewalChannel): void {
    if (this.#listOf(turn).has(turn)) this.#listOf(turn).remove(turn)
    else this.#started--
    if (turn.lease !== undefined) {
      const leases = this.#leases.get(turn.identity)!
      leases.delete(turn.lease)
      if (leases.isEmpty) this.#leases.delete(turn.identity)
      else if (channel !== undefined) leases.renewOver(channel, this.#clock.nowMs())
    }
    if (this.#next !== undefined) this.#admitSoon()
    else if (this.#started === 0) queues.get(this.#clock)!.delete(this.#address)
  }

  /**
   * Fails all queued hellos after one has timed out, so that they do not each wait for the same dead node.
   */
  failWaiting(problem: Problem): void {
    for (const turn of [...this.#resuming, ...this.#opening])
      if (this.#listOf(turn).has(turn)) turn.fail(problem)
  }

  get #next(): HelloTurn | undefined {
    return this.#resuming.oldest ?? this.#opening.oldest
  }

  #listOf({ lease }: HelloTurn): LinkedList<HelloTurn> {
    return lease === undefined ? this.#opening : this.#resuming
  }

  /**
   * Starts the next hellos only after pending input has been read, because a reply from a session's old node
   * may cancel its move.
   */
  #admitSoon(): void {
    if (this.#isAdmitting) return
    this.#isAdmitting = true
    this.#clock.soon(() => {
      this.#isAdmitting = false
      this.#admit()
    })
  }

  #admit(): void {
    for (let turn = this.#next; turn !== undefined && this.#started < HELLOS_MAX; turn = this.#next) {
      this.#listOf(turn).remove(turn)
      this.#started++
      turn.start()
    }
    this.#isCrowded ||= this.#next !== undefined
  }
}
