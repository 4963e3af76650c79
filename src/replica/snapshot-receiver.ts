import type { LogIndex, LogStart, NodeId } from '../../raft/index.js'
import type { RecordStore } from './ports/record-store.js'
import { DamagedSnapshotError, type Staging } from './ports/snapshot.js'
import type { Transport } from './ports/transport.js'

/**
 * A transfer restarts from the beginning after this many offers without progress. It may be stuck because its
 * first chunks came from another sender, which divided the checkpoint differently.
 */
const OFFERS_MAX = 10

export interface SnapshotReceiverHandlers {
  /** Returns this node's commit index. A snapshot at or before it is not needed. */
  readonly commitIndex: () => LogIndex
  /**
   * Installs a complete, durable staging. Resolves when it is in use, or has turned out to be unnecessary.
   */
  readonly install: (staging: Staging) => Promise<void>
  readonly onFailed: (error: unknown) => void
}

/** Receives a peer's snapshot chunk by chunk, and stages it next to the current checkpoint. */
export class SnapshotReceiver {
  readonly #records: RecordStore
  readonly #transport: Transport
  readonly #handlers: SnapshotReceiverHandlers
  #staging: Staging | undefined
  /** How often the staged snapshot was offered since its last chunk arrived. */
  #offers = 0
  /** The snapshot that is being installed; `last` is the number of its last chunk. */
  #installing: { readonly index: LogIndex; readonly last: number } | undefined
  #busy = false
  #settled: Promise<void> = Promise.resolve()

  constructor(records: RecordStore, transport: Transport, handlers: SnapshotReceiverHandlers) {
    this.#records = records
    this.#transport = transport
    this.#handlers = handlers
  }

  onOffer(from: NodeId, start: LogStart): void {
    // Keep responding during the installation, or the sender gives up and drops the log that follows the
    // snapshot.
    if (this.#installing?.index === start.index) return this.#want(from, start.index, this.#installing.last)
    this.#runUnlessBusy(async () => {
      if (start.index <= this.#handlers.commitIndex()) return this.#want(from, start.index, undefined)
      if (this.#staging?.start.index !== start.index || ++this.#offers > OFFERS_MAX) {
        this.#offers = 0
        await this.#staging?.abandon()
        this.#staging = undefined
        this.#staging = await this.#records.openStaging(start)
      }
      this.#want(from, start.index, this.#staging.next)
    })
  }

  onChunk(from: NodeId, index: LogIndex, data: Uint8Array): void {
    const staging = this.#staging
    if (staging === undefined || staging.start.index !== index) return
    this.#runUnlessBusy(async () => {
      const expected = staging.next
      try {
        await staging.put(data)
      } catch (error) {
        if (!(error instanceof DamagedSnapshotError)) throw error
      }
      // Request nothing after a duplicate or damaged chunk, or duplicates would multiply. The sender's next
      // offer resumes the transfer.
      if (staging.next === expected || expected === undefined) return
      this.#offers = 0
      if (staging.next === undefined) await this.#complete(from, staging, expected)
      else this.#want(from, index, staging.next)
    })
  }

  /** Resolves when all work has ended and any incomplete snapshot is removed. No offer may follow. */
  async stop(): Promise<void> {
    await this.#settled
    this.#runUnlessBusy(async () => this.#staging?.abandon())
    await this.#settled
  }

  async #complete(from: NodeId, staging: Staging, last: number): Promise<void> {
    const { start } = staging
    this.#staging = undefined
    try {
      await staging.complete()
    } catch (error) {
      if (!(error instanceof DamagedSnapshotError)) throw error
      // The damaged snapshot will be offered again, and received from the beginning.
      return staging.abandon()
    }
    this.#installing = { index: start.index, last }
    await this.#handlers.install(staging)
    this.#installing = undefined
    this.#want(from, start.index, undefined)
  }

  #want(from: NodeId, index: LogIndex, sequence: number | undefined): void {
    this.#transport.send(from, { kind: 'snapshot_want', index, sequence })
  }

  /** Drops the action if another one is running. The sender will repeat its offer. */
  #runUnlessBusy(action: () => Promise<void>): void {
    if (this.#busy) return
    this.#busy = true
    this.#settled = action().then(
      () => {
        this.#busy = false
      },
      (error: unknown) => this.#handlers.onFailed(error),
    )
  }
}
