import type { NodeId } from '../../../raft/index.js'
import type { RaftDisk } from '../../unit/raft/cluster.js'
import type { Histories } from './histories.js'
import { LoneNode } from './lone-node.js'
import { commandsFor, type NodeMove, renamedMove } from './moves.js'
import type { SearchBounds } from './searches.js'
import { keyOf, Numbering } from './state-table.js'

interface KnownNodeState {
  readonly id: NodeId
  /** The moves by which this state was first reached. */
  readonly path: readonly number[]
  readonly disk: RaftDisk
  readonly isInBounds: boolean
  readonly commands: readonly number[]
  readonly steps: Map<number, KnownStep>
  readonly renamed: number[]
}

interface KnownStep {
  readonly state: number
  readonly sent: readonly number[]
  readonly reports: number
}

interface KnownMove {
  readonly move: NodeMove
  readonly to: NodeId
  /** The place of its budget among those of the search, or -1 if it has none. */
  readonly budget: number
  readonly renamed: number[]
}

/** These commands need no budget. All others are left out of a search that gives them none. */
const UNLIMITED = ['tick', 'time_out', 'write', 'end_snapshot']

/** Keeps each state of a single node once, and runs each of its steps once. A state or a move is then a number. */
export class NodeStates {
  readonly states = new Numbering<KnownNodeState>()
  readonly moves = new Numbering<KnownMove>()

  constructor(
    readonly bounds: SearchBounds,
    readonly histories: Histories,
  ) {}

  first(id: NodeId): number {
    return this.#numberOf(new LoneNode(id, this.bounds, []), [])
  }

  moveNumber(move: NodeMove): number {
    const budget = 'verb' in move ? Object.keys(this.bounds.budgets).indexOf(move.verb) : -1
    return this.moves.of(keyOf(move), () => ({ move, to: move.to, budget, renamed: [] }))
  }

  /** Throws if the node breaks one of its own invariants. */
  step(state: number, move: number): KnownStep {
    return this.states.at(state).steps.get(move) ?? this.#run(state, move)
  }

  renamedMove(number: number, renaming: number): number {
    const { move, renamed } = this.moves.at(number)
    renamed[renaming] ??= this.moveNumber(renamedMove(move, this.histories.renamings[renaming]!))
    return renamed[renaming]
  }

  /** The renamed moves lead to the renamed state, so nothing here has to know which fields hold ids. */
  renamed(state: number, renaming: number): number {
    const { id, path, renamed } = this.states.at(state)
    renamed[renaming] ??= path.reduce(
      (before, move) => this.step(before, this.renamedMove(move, renaming)).state,
      this.first(this.histories.renamings[renaming]![id]!),
    )
    return renamed[renaming]
  }

  #run(state: number, move: number): KnownStep {
    const { id, path, steps } = this.states.at(state)
    const node = new LoneNode(
      id,
      this.bounds,
      path.map((number) => this.moves.at(number).move),
    )
    const { sent, reports } = node.play(this.moves.at(move).move)
    const step = {
      state: this.#numberOf(node, [...path, move]),
      sent: [...new Set(sent.map((packet) => this.moveNumber(packet)))],
      reports: this.histories.numberOf(reports),
    }
    steps.set(move, step)
    return step
  }

  #numberOf({ key, member, reads }: LoneNode, path: readonly number[]): number {
    const { terms, pendingWrites, budgets } = this.bounds
    return this.states.of(key, () => ({
      id: member.id,
      path,
      disk: member.disk,
      isInBounds: member.node!.view().term <= terms && member.pending.length <= pendingWrites,
      commands: commandsFor(member, reads, this.bounds)
        .filter(({ verb }) => UNLIMITED.includes(verb) || verb in budgets)
        .map((command) => this.moveNumber(command)),
      steps: new Map(),
      renamed: [],
    }))
  }
}
