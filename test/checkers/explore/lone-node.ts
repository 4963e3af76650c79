import type { NodeId, NodeView, Output } from '../../../raft/index.js'
import type { ClusterNode } from '../../unit/raft/cluster.js'
import { clusterOfSearch, ScenarioRunner } from '../../unit/raft/scenario-runner.js'
import type { StepReport } from './histories.js'
import { commandOf, type NodeMove } from './moves.js'
import { electionTicksOf, type SearchBounds } from './searches.js'
import { keyOf } from './state-table.js'

/**
 * Two states may differ in these fields and still count as one: references back, a copy, a buffer that is empty between steps, and
 * the numbers of writes, whose order the driver's list has.
 */
const REDUNDANT = ['node', 'view', 'output', 'id', 'newestWrite', 'hardStateWrite']
/** Without clocks, a timer may run out at any moment, so its count does not matter. */
const TIMERS = [
  'now',
  'since',
  'sentAt',
  'lastResponseAt',
  'elapsedTicks',
  'timeoutTicks',
  'beganAt',
  'nextSignOfLifeAt',
  'awaitsWinnerUntil',
  'commitTicks',
  'slowestCommitTicks',
]
const IGNORED = { withClocks: new Set(REDUNDANT), withoutClocks: new Set([...REDUNDANT, ...TIMERS]) }

/** One real node with its disk, which the runner of the scenario files drives. What it sends is collected, and not delivered. */
export class LoneNode {
  readonly member: ClusterNode
  reads = 0
  readonly #bounds: SearchBounds
  readonly #runner: ScenarioRunner
  #reports: StepReport[] | undefined
  #before: NodeView

  /** A node can't be copied. It is deterministic, so the same moves bring a new one into the same state. */
  constructor(id: NodeId, bounds: SearchBounds, moves: readonly NodeMove[]) {
    const cluster = clusterOfSearch([id], bounds.voters, electionTicksOf(bounds))
    cluster.checker = { committed: [], observe: (view, output) => this.#observe(view, output) }
    this.member = cluster.member(id)
    this.#bounds = bounds
    this.#runner = new ScenarioRunner(cluster)
    this.#before = this.member.node!.view()
    if (bounds.pendingWrites > 0) this.#runner.perform(`stall ${id}`)
    for (const move of moves) this.#perform(move)
  }

  get key(): string {
    const { id, node, disk, pending, held, newestWrite } = this.member
    const waiting = new Set(held.map(({ write, outgoing }) => [newestWrite - write, outgoing]))
    const role = node.allFields().role.allFields()
    // A read has an id too, which does matter.
    const reads = keyOf(role.reads, new Set(['output', 'sentAt']))
    const ignored = this.#bounds.hasClocks ? IGNORED.withClocks : IGNORED.withoutClocks
    return keyOf([id, node, { ...disk }, pending, waiting, this.reads, reads], ignored)
  }

  play(move: NodeMove): { sent: NodeMove[]; reports: StepReport[] } {
    this.#reports = []
    this.#perform(move)
    const { network, snapshots } = this.#runner.cluster
    return { sent: [...network, ...snapshots].filter((packet) => packet !== move), reports: this.#reports }
  }

  #perform(move: NodeMove): void {
    const { cluster } = this.#runner
    cluster.network = 'message' in move ? [move] : []
    cluster.snapshots = 'checkpoint' in move ? [move] : []
    if ('verb' in move && move.verb === 'read') {
      this.reads++
      this.#reports?.push({ id: move.to, askedRead: this.reads })
    }
    this.#runner.perform(commandOf(move))
  }

  #observe(after: NodeView, { write, committed, reads }: Output): void {
    const entries = write?.entries ?? []
    const isNews =
      entries.length + committed.length + reads.length > 0 || after.start.index !== this.#before.start.index
    const isElected = after.role === 'leader' && this.#before.role !== 'leader'
    this.#before = after
    if (this.#reports === undefined || !(isNews || isElected)) return
    const { id, vote, leader, entryAt, ...view } = after
    const log = Array.from(
      { length: view.lastIndex - view.start.index },
      (_, k) => entryAt(view.start.index + 1 + k)!,
    )
    this.#reports.push({ id, view, log, output: { write: { entries } as Output['write'], committed, reads } })
  }
}
