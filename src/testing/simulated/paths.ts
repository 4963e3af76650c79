import type { Random } from './random.js'
import type { SimulatedWorld } from './world.js'

/** Tracks which hosts can send packets to which, separately for each direction. */
export class Paths {
  /** The number of faults that cut each path, keyed by `from>to`. */
  readonly #cuts = new Map<string, number>()
  readonly #waiting = new Map<string, (() => void)[]>()
  readonly #onCut = new Set<() => void>()

  isOpen(from: string, to: string): boolean {
    return !this.#cuts.has(`${from}>${to}`)
  }

  /** True if packets can pass in both directions. */
  isClear(a: string, b: string): boolean {
    return this.isOpen(a, b) && this.isOpen(b, a)
  }

  cut(pairs: readonly (readonly [from: string, to: string])[]): () => void {
    const keys = pairs.map(([from, to]) => `${from}>${to}`)
    for (const key of keys) this.#cuts.set(key, (this.#cuts.get(key) ?? 0) + 1)
    for (const listener of [...this.#onCut]) listener()
    return () => {
      for (const key of keys) this.#mend(key)
    }
  }

  whenOpen(from: string, to: string, action: () => void): void {
    const key = `${from}>${to}`
    const waiting = this.#waiting.get(key)
    if (waiting === undefined) this.#waiting.set(key, [action])
    else waiting.push(action)
  }

  /** Calls `listener` after each cut. Returns a function that removes it. */
  onCut(listener: () => void): () => void {
    this.#onCut.add(listener)
    return () => this.#onCut.delete(listener)
  }

  #mend(key: string): void {
    const left = this.#cuts.get(key)! - 1
    if (left > 0) {
      this.#cuts.set(key, left)
      return
    }
    this.#cuts.delete(key)
    const waiting = this.#waiting.get(key) ?? []
    this.#waiting.delete(key)
    for (const action of waiting) action()
  }
}

/** The quality of the network; faults change it. */
export interface Weather {
  latencyMs: number
  /** The fraction of packets that take up to a hundred times longer. */
  slowShare: number
}

export function latencyMs(weather: Weather, random: Random): number {
  const usual = weather.latencyMs * random.between(0.5, 1.5)
  return random.chance(weather.slowShare) ? Math.min(usual * random.between(1, 100), LATENCY_MS_MAX) : usual
}

const LATENCY_MS_MAX = 2_000

/**
 * One direction of a connection. Like TCP, it delivers each packet once and in order, and holds packets back
 * while the path is cut.
 */
export class Channel {
  readonly #queue: { readonly atMs: number; readonly deliver: () => void }[] = []
  #lastAtMs = 0
  #closed = false

  constructor(
    readonly world: SimulatedWorld,
    readonly random: Random,
    readonly paths: Paths,
    readonly weather: Weather,
    readonly from: string,
    readonly to: string,
  ) {}

  send(deliver: () => void): void {
    if (this.#closed) return
    const atMs = Math.max(this.#lastAtMs, this.world.nowMs + latencyMs(this.weather, this.random))
    this.#lastAtMs = atMs
    this.#queue.push({ atMs, deliver })
    if (this.#queue.length === 1) this.world.plan(atMs - this.world.nowMs, () => this.#arrive())
  }

  close(): void {
    this.#closed = true
  }

  #arrive(): void {
    if (this.#closed) return
    if (!this.paths.isOpen(this.from, this.to)) {
      this.paths.whenOpen(this.from, this.to, () => {
        this.world.plan(this.random.between(0, RETRANSMIT_MS), () => this.#arrive())
      })
      return
    }
    this.#queue.shift()!.deliver()
    const next = this.#queue[0]
    if (next !== undefined) this.world.plan(next.atMs - this.world.nowMs, () => this.#arrive())
  }
}

/** The longest that TCP takes to notice that a path is open again. */
const RETRANSMIT_MS = 400
