import type { NodeId } from '../../../raft/index.js'
import { Histories } from './histories.js'
import type { Renaming } from './moves.js'
import { NodeStates } from './node-states.js'
import type { SearchBounds } from './searches.js'

/** The places in the state of a cluster. Node 1, 2 and so on follow, and then the packets in flight, in descending order or 0. */
const HISTORY = 0
const BUDGETS = 1
const BUDGET_BITS = 4
const BUDGET_MAX = 2 ** BUDGET_BITS - 1

/** The states of a cluster within the bounds of a search, and the moves between them. */
export class ClusterSpace {
  readonly width: number
  readonly nodes: NodeStates
  /** The move that is being tried. If a check throws, this one has broken the rule. */
  move = 0
  readonly #histories: Histories
  readonly #network: number
  readonly #packets = new Int32Array(256)
  readonly #next: Int32Array
  readonly #renamed: Int32Array
  readonly #least: Int32Array

  constructor(readonly bounds: SearchBounds) {
    this.#histories = new Histories(renamingsOf(bounds))
    this.nodes = new NodeStates(bounds, this.#histories)
    this.#network = BUDGETS + bounds.ids.length + 1
    this.width = this.#network + bounds.inFlight
    this.#next = new Int32Array(this.width)
    this.#renamed = new Int32Array(this.width)
    this.#least = new Int32Array(this.width)
  }

  /** Plays the prepared start with an unbounded network, and adds its moves to `story`. What is then in flight is lost. */
  start(story: number[]): Int32Array {
    const { ids, budgets, start } = this.bounds
    const state = new Int32Array(this.width)
    state[HISTORY] = this.#histories.empty
    state[BUDGETS] = Object.values(budgets).reduce((all, budget, k) => all | (budget << (k * BUDGET_BITS)), 0)
    for (const id of ids) state[BUDGETS + id] = this.nodes.first(id)
    const links = new Map<string, number>()
    const play = (move: number): void => {
      const { to } = this.nodes.moves.at(move)
      story.push(move)
      const step = this.nodes.step(state[BUDGETS + to]!, move)
      state[BUDGETS + to] = step.state
      state[HISTORY] = this.#histories.after(state[HISTORY]!, step.reports)
      for (const packet of step.sent) links.set(`${to}>${this.nodes.moves.at(packet).to}`, packet)
      const write = this.nodes.moveNumber({ verb: 'write', to })
      if (this.nodes.states.at(step.state).commands.includes(write)) play(write)
    }
    for (const command of start) {
      const [verb, to, ...words] = command.split(' ')
      const argument = words.length === 0 ? undefined : words.join(' ')
      play(links.get(command) ?? this.nodes.moveNumber({ verb: verb!, to: Number(to), argument }))
    }
    return state
  }

  /** Calls `visit` with each state that one move leads to. The array is reused. Throws if a move breaks a rule. */
  successors(state: Int32Array, visit: (next: Int32Array) => void): void {
    for (let k = BUDGETS + 1; k < this.#network; k++)
      for (const command of this.nodes.states.at(state[k]!).commands) this.#try(state, command, visit)
    for (let k = this.#network; k < this.width && state[k] !== 0; k++) this.#try(state, state[k]!, visit)
  }

  checkDurability(state: Int32Array): void {
    this.#histories.checkDurability(
      state[HISTORY]!,
      this.bounds.ids.map((id) => this.nodes.states.at(state[BUDGETS + id]!).disk),
    )
  }

  /** Chooses the same one of all states that differ only in the ids of interchangeable nodes. The array is reused. */
  representative(state: Int32Array): Int32Array {
    const { renamings } = this.#histories
    const renamed = this.#renamed
    let least = state
    for (let renaming = 0; renaming < renamings.length; renaming++) {
      renamed[HISTORY] = this.#histories.renamed(state[HISTORY]!, renaming)
      if (renamed[HISTORY] > least[HISTORY]!) continue
      renamed[BUDGETS] = state[BUDGETS]!
      for (const id of this.bounds.ids)
        renamed[BUDGETS + renamings[renaming]![id]!] = this.nodes.renamed(state[BUDGETS + id]!, renaming)
      for (let k = this.#network; k < this.width; k++)
        if (state[k] === 0) renamed[k] = 0
        else insert(renamed, this.#network, k, this.nodes.renamedMove(state[k]!, renaming))
      if (!isLess(renamed, least)) continue
      least = this.#least
      for (let k = 0; k < this.width; k++) least[k] = renamed[k]!
    }
    return least
  }

  #try(state: Int32Array, move: number, visit: (next: Int32Array) => void): void {
    const { to, budget } = this.nodes.moves.at(move)
    const cost = budget < 0 ? 0 : 1 << (budget * BUDGET_BITS)
    if (cost > 0 && (state[BUDGETS]! & (BUDGET_MAX * cost)) === 0) return
    this.move = move
    const step = this.nodes.step(state[BUDGETS + to]!, move)
    if (!this.nodes.states.at(step.state).isInBounds) return
    const next = this.#next
    for (let k = 0; k < this.#network; k++) next[k] = state[k]!
    next[HISTORY] = this.#histories.after(state[HISTORY]!, step.reports)
    next[BUDGETS]! -= cost
    next[BUDGETS + to] = step.state
    let count = 0
    for (let k = this.#network; k < this.width; k++)
      if (state[k] !== 0 && (state[k] !== move || this.bounds.repeats)) this.#packets[count++] = state[k]!
    for (const packet of step.sent) count = insert(this.#packets, 0, count, packet)
    while (count < this.bounds.inFlight) this.#packets[count++] = 0
    this.#keepPackets(0, count, this.#network, visit)
  }

  /** Packets beyond the bound are lost, in every possible way. Any other is lost by never arriving. */
  #keepPackets(from: number, count: number, place: number, visit: (next: Int32Array) => void): void {
    if (place === this.width) return visit(this.#next)
    for (let k = from; k <= count - (this.width - place); k++) {
      this.#next[place] = this.#packets[k]!
      this.#keepPackets(k + 1, count, place + 1, visit)
    }
  }
}

/** Adds a value to the descending ones between two places, unless it is there. Returns their new end. */
function insert(values: Int32Array, begin: number, end: number, value: number): number {
  for (let k = begin; k < end; k++) if (values[k] === value) return end
  let place = end
  for (; place > begin && values[place - 1]! < value; place--) values[place] = values[place - 1]!
  values[place] = value
  return end + 1
}

function isLess(a: Int32Array, b: Int32Array): boolean {
  for (let k = 0; k < a.length; k++) if (a[k] !== b[k]) return a[k]! < b[k]!
  return false
}

/** Lists each way to exchange the interchangeable nodes, except that of changing nothing. */
function renamingsOf({ ids, interchangeable }: SearchBounds): Renaming[] {
  const orders = (left: readonly NodeId[]): NodeId[][] =>
    left.length === 0
      ? [[]]
      : left.flatMap((id) => orders(left.filter((other) => other !== id)).map((order) => [id, ...order]))
  return orders(interchangeable)
    .slice(1)
    .map((order) => [0, ...ids.map((id) => order[interchangeable.indexOf(id)] ?? id)])
}
