import { type LogIndex, membersOf, type NodeId } from '../../../raft/index.js'
import type { Clock, Timer } from '../../platform/clock.js'
import type { DurableIndexItem, Transport } from '../../replica/ports/transport.js'
import type { Replica } from '../../replica/replica.js'

export interface DurableIndexGossipParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status'>
  readonly transport: Pick<Transport, 'send'>
  readonly clock: Clock
}

/** The minimum time between two reports to all peers. */
const INTERVAL_MS = 100

/**
 * Nodes tell each other up to which index they have the committed log on disk. Committed entries are never
 * truncated, so a node whose log ends before its reported index has restarted from an earlier copy of its
 * disk (fault 26). The node can't notice this itself, because the copy is consistent, so its peers refuse it:
 * see `rollback` in `hello.ts`.
 */
export class DurableIndexGossip {
  readonly #parts: DurableIndexGossipParts
  readonly #byPeer = new Map<NodeId, LogIndex>()
  #lastSent: LogIndex = 0
  #persisted: LogIndex = 0
  #dueMs = Number.NEGATIVE_INFINITY
  #timer: Timer | undefined

  constructor(parts: DurableIndexGossipParts) {
    this.#parts = parts
  }

  get byPeer(): ReadonlyMap<NodeId, LogIndex> {
    return this.#byPeer
  }

  onReceived(from: NodeId, { index }: DurableIndexItem): void {
    this.#byPeer.set(from, Math.max(index, this.#byPeer.get(from) ?? 0))
  }

  /** Reports to the peers, at a limited rate, that the committed log is on disk up to `index`. */
  onPersisted(index: LogIndex): void {
    const { clock } = this.#parts
    this.#persisted = index
    if (index <= this.#lastSent || this.#timer !== undefined) return
    const waitMs = this.#dueMs - clock.nowMs()
    if (waitMs > 0) this.#timer = clock.after(waitMs, this.#report, true)
    else this.#report()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  onConnected(peer: NodeId): void {
    if (this.#lastSent > 0) this.#send(peer)
  }

  readonly #report = (): void => {
    const { self, replica, clock } = this.#parts
    this.#timer = undefined
    this.#dueMs = clock.nowMs() + INTERVAL_MS
    this.#lastSent = this.#persisted
    for (const peer of membersOf(replica.status.config)) if (peer !== self) this.#send(peer)
  }

  #send(peer: NodeId): void {
    this.#parts.transport.send(peer, { kind: 'durable_index', index: this.#lastSent })
  }
}
