import type { LogIndex, NodeId } from '../../raft/index.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { RecordStore } from './ports/record-store.js'
import { ClosedSnapshotError, NoSuchChunkError, type SnapshotSource } from './ports/snapshot.js'
import type { Transport } from './ports/transport.js'

/**
 * An offer is repeated after this long without a response. After `OFFERS_MAX` timeouts, the transfer ends.
 */
const RESPONSE_MS = 1_000
const OFFERS_MAX = 5

interface Sending {
  readonly source: SnapshotSource
  timer: Timer | undefined
  /** The number of timeouts since the last chunk was sent. */
  offers: number
  isReading: boolean
}

export interface SnapshotSenderHandlers {
  /** Called when a transfer has ended, whether or not the peer has the snapshot. */
  readonly onEnded: (peer: NodeId) => void
  /** Called if this node's checkpoint is damaged, or after a bug. The node must stop. */
  readonly onFailed: (error: unknown) => void
}

/**
 * Sends the newest checkpoint to followers that need compacted entries. A follower requests one chunk at a
 * time, so a slow one is never overrun, and a restarted one continues where it stopped.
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
   * The index of the oldest snapshot that is being sent, whose receiver will need the log after it. It is
   * Infinity if there is none, and 0 while one is being opened.
   */
  get oldestIndex(): LogIndex {
    if (this.#opening.size > 0) return 0
    return Math.min(...[...this.#sending.values()].map(({ source }) => source.start.index))
  }

  /** Begins a transfer, unless the peer already has one. Never rejects. */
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

  /** Sends the requested chunk, or ends the transfer if `sequence` is undefined. */
  onWanted(peer: NodeId, index: LogIndex, sequence: number | undefined): void {
    const sending = this.#sending.get(peer)
    if (sending === undefined || sending.source.start.index !== index) return
    if (sequence === undefined) this.#end(peer, sending)
    else if (!sending.isReading) void this.#sendChunk(peer, sending, sequence)
  }

  /** Ends all transfers. The next leader finds out for itself who needs a snapshot. */
  stop(): void {
    this.#opening.clear()
    for (const [peer, sending] of this.#sending) this.#end(peer, sending)
  }

  async #sendChunk(peer: NodeId, sending: Sending, sequence: number): Promise<void> {
    const { source } = sending
    // Stop the timeout: the peer has responded, and reading the chunk may be slow during a backup.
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
   * Two errors are expected: this node has installed a snapshot meanwhile, or the receiver has begun with
   * another sender that divided the checkpoint into more chunks.
   */
  #failUnlessExpected(error: unknown): void {
    if (!(error instanceof ClosedSnapshotError || error instanceof NoSuchChunkError))
      this.#handlers.onFailed(error)
  }
}
