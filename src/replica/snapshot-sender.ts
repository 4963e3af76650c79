import type { LogIndex, NodeId } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { RecordStore } from './ports/record-store.js'
import { ClosedSnapshotError, NoSuchChunkError, type SnapshotSource } from './ports/snapshot.js'
import type { Transport } from './ports/transport.js'

/** A receiver that does not respond for this long gets another offer. After some of them, Raft decides who needs a snapshot. */
const RESPONSE_MS = 1_000
const OFFERS_MAX = 5

interface Sending {
  readonly source: SnapshotSource
  timer: Timer | undefined
  /** Since the receiver responded last. */
  offers: number
  isReading: boolean
}

export interface SnapshotSenderHandlers {
  /** The peer has the snapshot, or does not respond. Not called after `stop`. */
  readonly onEnded: (peer: NodeId) => void
  /** The checkpoint of this node is damaged, or there is a bug: the node must stop. */
  readonly onFailed: (error: unknown) => void
}

/**
 * Sends the newest checkpoint to followers that need entries which were compacted. They request one chunk after the other: a slow
 * one never gets more than it can take, and one that restarted continues where it stopped.
 */
export class SnapshotSender {
  readonly #records: RecordStore
  readonly #transport: Transport
  readonly #clock: Clock
  readonly #handlers: SnapshotSenderHandlers
  readonly #opening = new Set<NodeId>()
  readonly #sending = new Map<NodeId, Sending>()

  constructor(records: RecordStore, transport: Transport, clock: Clock, handlers: SnapshotSenderHandlers) {
    this.#records = records
    this.#transport = transport
    this.#clock = clock
    this.#handlers = handlers
  }

  /**
   * The entry of the oldest snapshot in progress: its receiver needs the log from there on. Infinity if there is none, 0 while one
   * is being opened, since its entry is not known yet.
   */
  get oldestIndex(): LogIndex {
    if (this.#opening.size > 0) return 0
    return Math.min(...[...this.#sending.values()].map(({ source }) => source.start.index))
  }

  /** Never rejects. */
  async send(peer: NodeId): Promise<void> {
    if (this.#sending.has(peer)) return
    this.#opening.add(peer)
    try {
      const source = await this.#records.openSnapshot()
      if (!this.#opening.delete(peer)) return await source.close()
      const sending: Sending = { source, timer: undefined, offers: 0, isReading: false }
      this.#sending.set(peer, sending)
      this.#offer(peer, sending)
    } catch (error) {
      if (this.#opening.delete(peer)) this.#handlers.onEnded(peer)
      this.#failUnlessExpected(error)
    }
  }

  /** The peer needs this chunk of the snapshot of `index`; `sequence` undefined: no further one. */
  onWanted(peer: NodeId, index: LogIndex, sequence: number | undefined): void {
    const sending = this.#sending.get(peer)
    if (sending === undefined || sending.source.start.index !== index) return
    if (sequence === undefined) this.#end(peer, sending)
    else if (!sending.isReading) void this.#sendChunk(peer, sending, sequence)
  }

  /** This node no longer leads: the next leader knows who needs a snapshot. */
  stop(): void {
    this.#opening.clear()
    for (const [peer, sending] of this.#sending) this.#end(peer, sending)
  }

  async #sendChunk(peer: NodeId, sending: Sending, sequence: number): Promise<void> {
    const { source } = sending
    // The peer has responded. The read may wait for those of backups.
    sending.timer?.cancel()
    sending.isReading = true
    try {
      const { data } = await source.chunk(sequence)
      sending.isReading = false
      sending.offers = 0
      if (this.#sending.get(peer) !== sending) return
      this.#transport.send(peer, { kind: 'snapshot_chunk', index: source.start.index, data })
      this.#wait(peer, sending)
    } catch (error) {
      this.#end(peer, sending)
      this.#failUnlessExpected(error)
    }
  }

  #offer(peer: NodeId, sending: Sending): void {
    this.#transport.send(peer, { kind: 'snapshot_offer', start: sending.source.start })
    this.#wait(peer, sending)
  }

  #wait(peer: NodeId, sending: Sending): void {
    sending.timer?.cancel()
    sending.timer = this.#clock.after(RESPONSE_MS, () => {
      if (++sending.offers < OFFERS_MAX) this.#offer(peer, sending)
      else this.#end(peer, sending)
    })
  }

  #end(peer: NodeId, sending: Sending): void {
    if (this.#sending.get(peer) !== sending) return
    this.#sending.delete(peer)
    sending.timer?.cancel()
    sending.source.close().catch(this.#handlers.onFailed)
    this.#handlers.onEnded(peer)
  }

  /**
   * Expected are a snapshot that this node has installed itself meanwhile, and a receiver that has the first chunks from another
   * sender, which divided the same checkpoint into more chunks.
   */
  #failUnlessExpected(error: unknown): void {
    if (!(error instanceof ClosedSnapshotError || error instanceof NoSuchChunkError))
      this.#handlers.onFailed(error)
  }
}
