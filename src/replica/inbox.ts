import { FairQueue } from '../collections/fair-queue.js'
import { isOfLeader, type ProposalBatch } from './ports/proposal-batch.js'

/** All nodes share this much room fairly. */
const INBOX_BYTES_MAX = 64 * 1024 * 1024
/** A write of this size takes no further batch. */
const WRITE_BYTES = 512 * 1024
/** An entry with this many commands takes no further batch: to apply it takes a few milliseconds, in one turn. */
const ENTRY_COMMANDS = 1_024
/** A batch may have few commands with many names, which take about 2 ms. */
const ENTRY_BATCHES = 4
/** Long names and access policies take longer still. Only an entry of one batch may be larger. */
const ENTRY_BYTES = 64 * 1024
/** What a batch costs in addition to its commands. */
const BATCH_OVERHEAD_BYTES = 64

/**
 * Batches that wait for the disk on a leader. It takes from each node in turn, so that no node waits for the flood of another.
 * The leader's own batches come first, in an entry of their own: they may raise the feature level by which the next entry is decoded.
 */
export class Inbox {
  readonly #batches = new FairQueue<ProposalBatch>(INBOX_BYTES_MAX)
  #own: ProposalBatch[] = []

  get isEmpty(): boolean {
    return this.#own.length === 0 && this.#batches.isEmpty
  }

  /** Returns false if the share of that node is used up. The batch is then dropped, and the node will repeat it. */
  push(batch: ProposalBatch): boolean {
    if (isOfLeader(batch)) return this.#own.push(batch) > 0
    return this.#batches.push(batch.origin, batch, BATCH_OVERHEAD_BYTES + batch.commands.length)
  }

  /** The entries of one write. What is left waits for the next one. */
  takeEntries(): ProposalBatch[][] {
    let entry: ProposalBatch[] = []
    const entries = [this.#own, entry]
    this.#own = []
    let commands = 0
    let entryBytes = 0
    for (let bytes = 0; bytes < WRITE_BYTES;) {
      const taken = this.#batches.take()
      if (taken === undefined) break
      const isTooLarge = entryBytes > 0 && entryBytes + taken.bytes > ENTRY_BYTES
      if (entry.length >= ENTRY_BATCHES || commands >= ENTRY_COMMANDS || isTooLarge) {
        entry = []
        entries.push(entry)
        commands = 0
        entryBytes = 0
      }
      entry.push(taken.item)
      commands += taken.item.count
      entryBytes += taken.bytes
      bytes += taken.bytes
    }
    return entries.filter(({ length }) => length > 0)
  }

  clear(): void {
    this.#own = []
    this.#batches.clear()
  }
}
