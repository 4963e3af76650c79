import type { Entry, LogIndex, LogStart, NodeId, RaftNode, Term } from '../../raft/index.js'
import type { Command, CommandReply, MachineEvent } from '../machine/commands/command.js'
import type { Expiry } from '../machine/entry-events.js'
import type { Machine } from '../machine/machine.js'
import type { NameChange } from '../machine/names/name-change.js'
import type { Clock } from '../platform/clock.js'
import type { DivergenceDetector } from './divergence.js'
import { isMigrated, MigratedEntries } from './migrated-entry.js'
import { commandsOf, decodePayload } from './payload.js'
import type { ProposalBatch } from './ports/proposal-batch.js'

/** How much is applied in one turn of the event loop: no further entry is begun once either is spent. */
export interface ApplyBudget {
  readonly ms: number
  /** Also bounds what follows in the same turn, such as the replies to clients. An entry counts as one command in addition. */
  readonly commands: number
  /** While the committed entries that wait to be applied take more than this, no entries are written to disk or acknowledged. */
  readonly backlogBytes: number
}

/**
 * Ten milliseconds, so that a node with many entries to apply still acknowledges new ones, and hears its leader. The backlog may be
 * about the longest log that a leader keeps by default (`LogWindow`), so a node that catches up rarely reaches the limit.
 */
export const APPLY_BUDGET: ApplyBudget = { ms: 10, commands: 2_048, backlogBytes: 128 * 1024 * 1024 }

/** What one entry did: the replies to each batch's commands, and the events in the order in which they took effect. */
export interface AppliedEntry {
  readonly index: number
  readonly batches: readonly { readonly batch: ProposalBatch; readonly replies: readonly CommandReply[] }[]
  readonly events: readonly MachineEvent[]
  /** Watches get these changes of names. */
  readonly changes: readonly NameChange[]
  /** See `EntryResult`. */
  readonly otherNames: readonly string[]
  readonly refusedNames: readonly string[]
  readonly scheduleNames: readonly string[]
  readonly steadySessions: readonly number[]
  readonly expiries: readonly Expiry[]
  /** This node took this long to decode and apply the entry. */
  readonly tookMs: number
}

export interface ApplierParts {
  /** The machine is as of `index`. */
  readonly machine: Machine
  readonly index: LogIndex
  readonly raft: Pick<RaftNode, 'committedEntries' | 'bytesBetween'>
  readonly clock: Clock
  readonly budget: ApplyBudget
  readonly divergence: DivergenceDetector
}

export interface ApplierHandlers {
  /** The machine has performed the commands of an entry. */
  readonly onApplied: (applied: AppliedEntry) => void
  /** A command of this node was not performed: see `commandsOf`. */
  readonly onForbidden: (origin: NodeId, op: Command['op']) => void
  /** Migrated entries have replaced the machine. */
  readonly onReplaced: () => void
  /** Called for each entry once it is applied, also for those without commands (no-ops, changes of members). */
  readonly onEntryDone: (entry: Entry, isFirstOfTerm: boolean) => void
}

/** Entries wait in the log, where they are packed. This many are read at a time. */
const READ_AT_ONCE = 32

/**
 * Applies committed entries to the machine, in the order of the log. What one turn of the event loop has no time for waits for the next.
 */
export class Applier {
  readonly #raft: ApplierParts['raft']
  readonly #clock: Clock
  readonly #budget: ApplyBudget
  readonly #divergence: DivergenceDetector
  readonly #handlers: ApplierHandlers
  readonly #migrated = new MigratedEntries()
  /** Only this class changes these three fields. The machine has applied the entries up to `index`. */
  machine: Machine
  /** The entry with this index was applied last. */
  index: LogIndex
  /** Its term; 0 if this process has applied none yet, until `onCheckpointCurrent`. */
  term: Term = 0
  #appliedAtMs: number
  #commitIndex: LogIndex

  constructor({ machine, index, raft, clock, budget, divergence }: ApplierParts, handlers: ApplierHandlers) {
    this.machine = machine
    this.index = index
    this.#commitIndex = index
    this.#raft = raft
    this.#clock = clock
    this.#budget = budget
    this.#divergence = divergence
    this.#handlers = handlers
    this.#appliedAtMs = clock.nowMs()
  }

  /** When the cluster time was last taken from an entry, by the monotonic clock of this node. */
  get appliedAtMs(): number {
    return this.#appliedAtMs
  }

  /** Committed entries wait to be applied. */
  get isBehind(): boolean {
    return this.index < this.#commitIndex
  }

  /** See `ApplyBudget.backlogBytes`. */
  get isFarBehind(): boolean {
    return this.#raft.bytesBetween(this.index, this.#commitIndex) > this.#budget.backlogBytes
  }

  /** The entries up to here are to be applied. */
  onCommitted(index: LogIndex): void {
    this.#commitIndex = index
  }

  /** Applies as many of the waiting entries as one turn has time for, and at least one. */
  apply(): void {
    let nowMs = this.#clock.nowMs()
    const endMs = nowMs + this.#budget.ms
    let commands = this.#budget.commands
    while (this.isBehind) {
      const last = Math.min(this.#commitIndex, this.index + READ_AT_ONCE)
      for (const entry of this.#raft.committedEntries(this.index + 1, last)) {
        // Migrated entries are applied together.
        if (entry.index <= this.index) continue
        if (isMigrated(entry.payload)) this.#applyMigrated()
        else commands -= 1 + this.#applyEntry(entry, nowMs)
        nowMs = this.#clock.nowMs()
        if (commands <= 0 || nowMs >= endMs) return
      }
    }
  }

  /** Nothing was committed after the checkpoint that this process started from, whose last entry has this term. */
  onCheckpointCurrent(term: Term): void {
    this.term = term
  }

  /** The machine has been replaced by that of a peer's snapshot, which has applied all waiting entries, and more. */
  onRestored(machine: Machine, { index, term }: LogStart): void {
    this.machine = machine
    this.index = index
    this.term = term
    this.#appliedAtMs = this.#clock.nowMs()
    this.#commitIndex = index
    this.#divergence.onRestored()
  }

  /** Applies all waiting entries up to the last migrated one, in one step. Those between them have no commands. */
  #applyMigrated(): void {
    const waiting = this.#raft.committedEntries(this.index + 1, this.#commitIndex)
    const entries = waiting.slice(0, waiting.map(({ payload }) => isMigrated(payload)).lastIndexOf(true) + 1)
    const payloads = entries.map(({ payload }) => payload).filter(isMigrated)
    this.machine = this.#migrated.apply(this.machine, payloads)
    this.index = entries.at(-1)!.index
    this.term = entries.at(-1)!.term
    this.#appliedAtMs = this.#clock.nowMs()
    this.#handlers.onReplaced()
    for (const entry of entries) this.#handlers.onEntryDone(entry, false)
  }

  /** Returns the number of commands in the entry. */
  #applyEntry(entry: Entry, beganMs: number): number {
    const isFirstOfTerm = entry.term !== this.term
    this.index = entry.index
    this.term = entry.term
    // A new leader continues from the last time in the log, however old that is.
    if (isFirstOfTerm) this.#appliedAtMs = beganMs
    const isForMachine = entry.payload.length > 0 && entry.config === undefined
    const count = isForMachine ? this.#perform(entry, beganMs) : 0
    this.#handlers.onEntryDone(entry, isFirstOfTerm)
    return count
  }

  #perform({ index, term, payload }: Entry, beganMs: number): number {
    const { at, batches } = decodePayload(payload)
    const before = this.machine.at
    const commands = commandsOf(batches, this.machine.level, ({ origin }, op) =>
      this.#handlers.onForbidden(origin, op),
    )
    const result = this.machine.apply({ at, term, commands })
    const { replies, events, changes, otherNames, refusedNames, scheduleNames, steadySessions, expiries } =
      result
    this.#divergence.onApplied(index, before, at, this.machine.digest)
    this.#appliedAtMs = this.#clock.nowMs()
    let start = 0
    const replied = batches.map((batch) => {
      const own = replies.slice(start, start + batch.count)
      start += batch.count
      return { batch, replies: own }
    })
    this.#handlers.onApplied({
      index,
      batches: replied,
      events,
      changes,
      otherNames,
      refusedNames,
      scheduleNames,
      steadySessions,
      expiries,
      tookMs: this.#appliedAtMs - beganMs,
    })
    return replies.length
  }
}
