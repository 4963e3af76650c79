import {
  assert,
  type Entry,
  type NodeId,
  type NodeView,
  type Output,
  quorumValue,
  SafetyChecker,
} from '../../../raft/index.js'
import type { RaftDisk } from '../../unit/raft/cluster.js'
import type { Renaming } from './moves.js'
import { keyOf, Numbering } from './state-table.js'

/** What the checks need to know of one step of a node. */
export type StepReport =
  | { readonly id: NodeId; readonly askedRead: number }
  | {
      readonly id: NodeId
      readonly view: Omit<NodeView, 'id' | 'vote' | 'leader' | 'entryAt'>
      readonly log: readonly Entry[]
      readonly output: Pick<Output, 'write' | 'committed' | 'reads'>
    }

interface KnownHistory {
  readonly reports: readonly number[]
  readonly lastCommitted: Entry | undefined
  readonly next: Map<number, number>
  readonly renamed: number[]
}

/** The checker only saves itself work with this field. */
const IGNORED = new Set(['starts'])

/** What a cluster has elected, written, committed and read. Each such history is checked once, and is then a number. */
export class Histories {
  readonly #reports = new Numbering<readonly StepReport[]>()
  readonly #histories = new Numbering<KnownHistory>()
  readonly empty = this.#check([])

  constructor(readonly renamings: readonly Renaming[]) {}

  /** Returns the number of these reports, or 0 if there are none. */
  numberOf(reports: readonly StepReport[]): number {
    return reports.length === 0 ? 0 : this.#reports.of(keyOf(reports), () => reports)
  }

  /** Throws if the reports break a rule. */
  after(history: number, reports: number): number {
    if (reports === 0) return history
    const known = this.#histories.at(history)
    let next = known.next.get(reports)
    if (next === undefined) {
      next = this.#check([...known.reports, reports])
      known.next.set(reports, next)
    }
    return next
  }

  renamed(history: number, renaming: number): number {
    const { renamed, reports } = this.#histories.at(history)
    renamed[renaming] ??= this.#check(
      reports.map((number) =>
        this.numberOf(
          this.#reports
            .at(number)
            .map((report) => ({ ...report, id: this.renamings[renaming]![report.id]! })),
        ),
      ),
    )
    return renamed[renaming]
  }

  /** If all nodes lost power now, no node could be elected whose disk lacks a committed entry. `disks` begins with node 1. */
  checkDurability(history: number, disks: readonly RaftDisk[]): void {
    const { index = 0, term } = this.#histories.at(history).lastCommitted ?? {}
    for (const disk of disks) {
      const { start, entries } = disk
      if (index <= start.index || entries[index - start.index - 1]?.term === term) continue
      const config = entries.findLast((entry) => entry.config)?.config ?? start.config
      const canWin =
        config.voters.length > 0 &&
        quorumValue(config, (id) => Number(isUpToDate(disk, disks[id - 1]!))) === 1
      assert(!canWin, 'durability: a node whose disk lacks a committed entry cannot be elected', {
        id: disks.indexOf(disk) + 1,
        index,
      })
    }
  }

  #check(reports: readonly number[]): number {
    const checker = new SafetyChecker()
    const committedAtRead = new Map<string, number>()
    for (const report of reports.flatMap((number) => this.#reports.at(number))) {
      if ('askedRead' in report) {
        committedAtRead.set(`${report.id}:${report.askedRead}`, checker.committed.length)
        continue
      }
      const { id, view, log, output } = report
      checker.observe(
        { ...view, id, entryAt: (index) => log[index - view.start.index - 1] } as NodeView,
        output as Output,
      )
      for (const { id: read, index } of output.reads) {
        const committed = committedAtRead.get(`${id}:${read}`)
        assert(committedAtRead.delete(`${id}:${read}`), 'a read is answered once', { id, read })
        assert(index === undefined || index >= committed!, 'a confirmed read is not stale', {
          id,
          index,
          committed,
        })
      }
    }
    const known = { reports, lastCommitted: checker.committed.at(-1), next: new Map(), renamed: [] }
    return this.#histories.of(keyOf([checker, committedAtRead], IGNORED), () => known)
  }
}

function isUpToDate(candidate: RaftDisk, voter: RaftDisk): boolean {
  const own = candidate.entries.at(-1) ?? candidate.start
  const other = voter.entries.at(-1) ?? voter.start
  return own.term > other.term || (own.term === other.term && own.index >= other.index)
}
