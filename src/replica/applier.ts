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

/**
 * Limits the work of one turn of the event loop. No further entry is applied once `ms` or `commands` is used
 * up.
 */
export interface ApplyBudget {
  readonly ms: number
  /**
   * The limit on applied commands, and thereby on replies to clients. Each entry counts as one extra command.
   */
  readonly commands: number
  /**
   * While the committed but unapplied entries exceed this size, the node neither writes nor acknowledges new
   * entries.
   */
  readonly backlogBytes: number
}

/**
 * `ms` is short, so that a node with a backlog still hears its leader and acknowledges new entries.
 * `backlogBytes` is rarely reached, because it is about the most log that a leader keeps by default
 * (`LogWindow`).
 */
export const APPLY_BUDGET: ApplyBudget = { ms: 10, commands: 2_048, backlogBytes: 128 * 1024 * 1024 }

/**
 * The result of applying one entry: the replies for each batch, and the events in the order in which they
 * took effect.
 */
export interface AppliedEntry {
  readonly index: number
  readonly batches: readonly { readonly batch: ProposalBatch; readonly replies: readonly CommandReply[] }[]
  readonly events: readonly MachineEvent[]
  readonly changes: readonly NameChange[]
  readonly otherNames: readonly string[]
  readonly refusedNames: readonly string[]
  readonly scheduleNames: readonly string[]
  readonly steadySessions: readonly number[]
  readonly expiries: readonly Expiry[]
  readonly tookMs: number
}

export interface ApplierParts {
  /** The state machine, which has applied the log up to `index`. */
  readonly machine: Machine
  readonly index: LogIndex
  readonly raft: Pick<RaftNode, 'committedEntries' | 'bytesBetween'>
  readonly clock: Clock
  readonly budget: ApplyBudget
  readonly divergence: DivergenceDetector
}

export interface ApplierHandlers {
  readonly onApplied: (applied: AppliedEntry) => void
  /** Called if a node has proposed a command without the right to do so: see `commandsOf`. */
  readonly onForbidden: (origin: NodeId, op: Command['op']) => void
  /** Called when migrated entries have replaced the state machine. */
  readonly onReplaced: () => void
  /** Called after each applied entry, even one without commands (a no-op or a change of members). */
  readonly onEntryDone: (entry: Entry, isFirstOfTerm: boolean) => void
}

/** The number of entries that are unpacked from the log at a time. */
const READ_AT_ONCE = 32

/** Applies committed entries to the state machine in log order, spread over turns of the event loop. */
export class Applier {
  readonly #raft: ApplierParts['raft']
  readonly #clock: Clock
  readonly #budget: ApplyBudget
  readonly #divergence: DivergenceDetector
  readonly #handlers: ApplierHandlers
  readonly #migrated = new MigratedEntries()
  /**
   * The state machine has applied the log up to `index`. Only this class may change `machine`, `index` and
   * `term`.
   */
  machine: Machine
  index: LogIndex
  /**
   * The term of the entry at `index`. After a start, it is 0 until an entry is applied or
   * `onCheckpointCurrent` is called.
   */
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

  /** The monotonic time at which the state machine last took the cluster time from an entry. */
  get appliedAtMs(): number {
    return this.#appliedAtMs
  }

  get isBehind(): boolean {
    return this.index < this.#commitIndex
  }

  get isFarBehind(): boolean {
    return this.#raft.bytesBetween(this.index, this.#commitIndex) > this.#budget.backlogBytes
  }

  onCommitted(index: LogIndex): void {
    this.#commitIndex = index
  }

  /** Applies as many committed entries as the budget allows, and at least one. */
  apply(): void {
    let nowMs = this.#clock.nowMs()
    const endMs = nowMs + this.#budget.ms
    let commands = this.#budget.commands
    while (this.isBehind) {
      const last = Math.min(this.#commitIndex, this.index + READ_AT_ONCE)
      for (const entry of this.#raft.committedEntries(this.index + 1, last)) {
        // Skip the entries that `#applyMigrated` has already covered.
        if (entry.index <= this.index) continue
        if (isMigrated(entry.payload)) this.#applyMigrated()
        else commands -= 1 + this.#applyEntry(entry, nowMs)
        nowMs = this.#clock.nowMs()
        if (commands <= 0 || nowMs >= endMs) return
      }
    }
  }

  /**
   * Sets `term` to that of the initial checkpoint, once it is known that nothing was committed after that
   * checkpoint.
   */
  onCheckpointCurrent(term: Term): void {
    this.term = term
  }

  /** Switches to the state machine from a peer's snapshot, which already covers all waiting entries. */
  onRestored(machine: Machine, { index, term }: LogStart): void {
    this.machine = machine
    this.index = index
    this.term = term
    this.#appliedAtMs = this.#clock.nowMs()
    this.#commitIndex = index
    this.#divergence.onRestored()
  }

  /**
   * Applies all committed entries up to the last migrated one, in one step. Any other entries among them have
   * no commands.
   */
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
    // A new leader continues from the last logged time, however old, so the time elapsed since that entry
    // must not count.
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
