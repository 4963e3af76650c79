import { type Linked, LinkedList } from '../../../collections/linked-list.js'
import type { Clock } from '../../../platform/clock.js'
import type { Problem, RenewalChannel } from '../../ports.js'
import { type WaitingLease, WaitingLeases } from '../../renewal/waiting-leases.js'

/** Enough hellos to fill an entry of the log, and few enough that a renewal behind them is not late. */
export const HELLOS_MAX = 256

/** A session that wants to attach at an address. */
export interface HelloTurn extends Linked<HelloTurn> {
  /** Undefined unless the session is open, and this process renews it. */
  readonly lease: WaitingLease | undefined
  /** The cluster and the credential of its last stream. */
  readonly identity: string
  /** It may send its hello now. */
  start(): void
  /** The node has not answered the hellos before this one, so it is not started. */
  fail(problem: Problem): void
}

/** By the clock, which the sessions of a process share, and then by address. */
const queues = new WeakMap<Clock, Map<string, HelloQueue>>()

/**
 * The hellos of one process to one address. When a node fails, all of its sessions look for another at once, and a hello costs
 * both ends far more than a batched renewal. So they take turns, open sessions before new ones, and a session that is
 * welcomed renews those that still wait. However long the queue is, no session expires in it.
 */
export class HelloQueue {
  readonly #clock: Clock
  readonly #address: string
  readonly #resuming = new LinkedList<HelloTurn>()
  readonly #opening = new LinkedList<HelloTurn>()
  /** By identity. */
  readonly #leases = new Map<string, WaitingLeases>()
  #started = 0
  #isAdmitting = false
  #isCrowded = false

  private constructor(clock: Clock, address: string) {
    this.#clock = clock
    this.#address = address
  }

  /** Call `enter` at once: an empty queue is forgotten. */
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

  /** Starts the turn before it returns, if there is room. */
  enter(turn: HelloTurn): void {
    this.#listOf(turn).append(turn)
    if (turn.lease !== undefined) {
      const leases = this.#leases.get(turn.identity) ?? new WaitingLeases()
      this.#leases.set(turn.identity, leases)
      leases.add(turn.lease)
    }
    if (!this.#isAdmitting) this.#admit()
  }

  /** Call it once for each turn: when it has failed or is given up, or with its new channel when it is welcomed. */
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

  /** A hello has timed out. Otherwise the others would wait for the same dead node, each in its turn. */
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

  /** The rest of the input comes first: it may have the late reply for which the next sessions want to leave their node. */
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
