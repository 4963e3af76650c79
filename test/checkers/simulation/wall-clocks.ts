import type { NodeId } from '../../../raft/index.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { History } from './history.js'

/** The true time of day when a simulation begins. Midnight of a leap day follows. */
const FIRST_MS = Date.UTC(2028, 1, 28, 23, 59, 50)
const ERRORS_MS = [0, 0, 0, 300, 1_500, 5_000, 60_000, 2 * 3_600_000]
const STEP_EVERY_MS = 2_500

/** The wall clocks of the nodes. During the faults they are wrong and jump, one at a time or all together. */
export class WallClocks {
  steps = 0
  readonly #world: SimulatedWorld
  readonly #random: Random
  readonly #history: History
  readonly #errorsMs = new Map<NodeId, number>()
  #isCorrected = false

  constructor(world: SimulatedWorld, random: Random, history: History) {
    this.#world = world
    this.#random = random
    this.#history = history
    if (random.chance(0.7)) this.#stepLater()
  }

  get trueMs(): number {
    return FIRST_MS + Math.floor(this.#world.nowMs)
  }

  of(node: NodeId): () => number {
    if (!this.#errorsMs.has(node)) this.#errorsMs.set(node, 0)
    return () => this.trueMs + this.#errorsMs.get(node)!
  }

  correct(): void {
    this.#isCorrected = true
    for (const node of this.#errorsMs.keys()) this.#errorsMs.set(node, 0)
  }

  #stepLater(): void {
    const random = this.#random
    this.#world.plan(random.exponential(STEP_EVERY_MS), () => {
      if (this.#isCorrected) return
      const all = [...this.#errorsMs.keys()]
      const nodes = random.chance(0.2) ? all : [random.pick(all)]
      const errorMs = random.pick(ERRORS_MS) * random.pick([1, -1]) + 0
      for (const node of nodes) this.#errorsMs.set(node, errorMs)
      this.#history.note('clocks', `of nodes ${nodes} are wrong by ${errorMs} ms`)
      this.steps++
      this.#stepLater()
    })
  }
}
