import { FairQueue } from '../collections/fair-queue.js'
import { isOfLeader, type ProposalBatch } from './ports/proposal-batch.js'

/** The capacity of the inbox, which all nodes share fairly. */
const INBOX_BYTES_MAX = 64 * 1024 * 1024
/** No further batch is added to a log write that has reached this size. */
const WRITE_BYTES = 512 * 1024
/**
 * No further batch is added to an entry with this many commands, because applying it blocks the event loop
 * for a few milliseconds.
 */
const ENTRY_COMMANDS = 1_024
/**
 * The limit on batches in one entry. Even a batch of few commands can take 2 ms to apply if they have many
 * names.
 */
const ENTRY_BATCHES = 4
/**
 * Only an entry with a single batch may exceed this size, because long names and access policies are slow to
 * apply.
 */
const ENTRY_BYTES = 64 * 1024
const BATCH_OVERHEAD_BYTES = 64

/**
 * Queues batches on the leader until its disk is free. Nodes take turns, so that a flood from one does not
 * delay the others. Leader-only batches go first, in an entry of their own, because they may raise the
 * feature level, which changes how later commands are decoded.
 */
export class Inbox {
  readonly #batches = new FairQueue<ProposalBatch>(INBOX_BYTES_MAX)
  #own: ProposalBatch[] = []

  get isEmpty(): boolean {
    return this.#own.length === 0 && this.#batches.isEmpty
  }

  /** Returns false and drops the batch if its origin has used up its share. The origin will resend it. */
  push(batch: ProposalBatch): boolean {
    if (isOfLeader(batch)) return this.#own.push(batch) > 0
    return this.#batches.push(batch.origin, batch, BATCH_OVERHEAD_BYTES + batch.commands.length)
  }

  /** Removes the batches for one write, grouped by entry. */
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
