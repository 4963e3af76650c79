import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Clock } from '../../platform/clock.js'
import type { Problem } from '../ports.js'

/** Enough hellos to fill an entry of the log, and few enough that a renewal behind them is not late. */
export const FIRST_WINDOW = 256
/** A welcome that takes longer than this multiple of the fastest one has waited behind others. */
const QUEUED_FACTOR = 2

/** A session that wants to attach at an address. */
export interface AttemptTurn extends Linked<AttemptTurn> {
  /** It may send its hello now. */
  start(): void
  /** The node has not answered the attempts before this one, so it is not started. */
  fail(problem: Problem): void
}

/** By the clock, which the sessions of a process share, and then by address. */
const windows = new WeakMap<Clock, Map<string, AttemptWindow>>()

/**
 * Limits the hellos that one process has in flight to one address. When the leader changes or a node is slow, all of its sessions look
 * for another node at once. A hello costs both ends far more than a batched renewal, so tens of thousands of them would delay the
 * renewals until every session has expired.
 *
 * The window doubles with each round trip for as long as welcomes get no slower, so distance alone does not limit how many sessions move.
 */
export class AttemptWindow {
  readonly #clock: Clock
  readonly #address: string
  readonly #waiting = new LinkedList<AttemptTurn>()
  #size = FIRST_WINDOW
  #fastestMs = Number.POSITIVE_INFINITY
  #started = 0
  #isAdmitting = false

  private constructor(clock: Clock, address: string) {
    this.#clock = clock
    this.#address = address
  }

  /** Call `enter` at once: an empty window is forgotten. */
  static at(clock: Clock, address: string): AttemptWindow {
    const byAddress = windows.get(clock) ?? new Map<string, AttemptWindow>()
    const window = byAddress.get(address) ?? new AttemptWindow(clock, address)
    windows.set(clock, byAddress.set(address, window))
    return window
  }

  /** Starts the attempt before it returns, if there is room. */
  enter(turn: AttemptTurn): void {
    this.#waiting.append(turn)
    if (!this.#isAdmitting) this.#admit()
  }

  /** Call it once for each turn: when its hello is answered, or when it has failed or is given up. */
  leave(turn: AttemptTurn): void {
    if (this.#waiting.has(turn)) this.#waiting.remove(turn)
    else this.#started--
    if (this.#waiting.size > 0) this.#admitSoon()
    else if (this.#started === 0) windows.get(this.#clock)!.delete(this.#address)
  }

  /** Call it before `leave`. */
  onWelcomed(tookMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, tookMs)
    if (this.#waiting.size > 0 && tookMs <= this.#fastestMs * QUEUED_FACTOR) this.#size++
  }

  /** An attempt has timed out. Otherwise the others would wait for the same dead node, one window after the other. */
  failWaiting(problem: Problem): void {
    for (const turn of [...this.#waiting]) if (this.#waiting.has(turn)) turn.fail(problem)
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
    while (this.#started < this.#size && this.#waiting.size > 0) {
      const turn = this.#waiting.oldest!
      this.#waiting.remove(turn)
      this.#started++
      turn.start()
    }
  }
}
