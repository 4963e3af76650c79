import { type Configuration, type LogIndex, membersOf, type NodeId, quorumValue } from '../../raft/index.js'
import { DataError } from '../platform/data-error.js'
import type { DigestItem } from './ports/transport.js'

/**
 * Of cluster time. It is in the log, so all nodes compare the same entries without having to agree on them. The cost is
 * bounded however many entries there are, and an idle cluster has none.
 */
const INTERVAL_MS = 1_000
/** Digests kept for each node: a minute of activity, by which one node may lag behind another. */
const DIGESTS_MAX = 64

/** A peer that applied the same log has another digest, and no majority agrees with it. A majority may or may not agree with this node. */
export interface Difference {
  readonly index: LogIndex
  readonly digest: number
  readonly peer: NodeId
  readonly peerDigest: number
}

/** The machine of this node differs from that of a majority (fault 13): none of its replies can be trusted. */
export class DivergedError extends DataError {
  override readonly name = 'DivergedError'

  constructor(
    readonly index: LogIndex,
    readonly digest: number,
    readonly majorityDigest: number,
  ) {
    super(
      `this node has diverged: after entry ${index} its digest is ${digest}, and that of a majority is ${majorityDigest}; never start it on this data directory again, but keep the directory for a bug report, and start the node with an empty data directory under a new id`,
    )
  }
}

export interface DivergenceParts {
  readonly self: NodeId
  readonly members: () => Configuration
  readonly send: (to: NodeId, item: DigestItem) => void
  /** Once for each peer, until it agrees again. */
  readonly onDifference: (difference: Difference) => void
}

/**
 * Compares the digests of the machines of all nodes at the first entry of each second of the cluster's clock. A digest
 * covers everything before it, so one comparison finds any earlier difference, and a lost message only delays it.
 */
export class DivergenceDetector {
  readonly #parts: DivergenceParts
  readonly #digests = new Map<NodeId, Map<LogIndex, number>>()
  readonly #differing = new Set<NodeId>()

  constructor(parts: DivergenceParts) {
    this.#parts = parts
  }

  /**
   * The entry at `index` has taken the machine from cluster time `from` to `to`. Throws a `DivergedError` if a majority has
   * already reported another digest.
   */
  onApplied(index: LogIndex, from: number, to: number, digest: number): void {
    if (Math.floor(from / INTERVAL_MS) === Math.floor(to / INTERVAL_MS)) return
    const { self, members, send } = this.#parts
    this.#record(self, index, digest)
    for (const peer of membersOf(members())) if (peer !== self) send(peer, { kind: 'digest', index, digest })
    this.#compare(index, digest)
  }

  /** A peer, which may be ahead or behind, reports its digest. Throws a `DivergedError` if a majority now disagrees with this node. */
  onReported(from: NodeId, { index, digest }: DigestItem): void {
    this.#record(from, index, digest)
    const own = this.#digestOf(this.#parts.self, index)
    if (own !== undefined) this.#compare(index, own)
  }

  /** The machine has been replaced: the digests of the old one no longer count. */
  onRestored(): void {
    this.#digests.delete(this.#parts.self)
  }

  #compare(index: LogIndex, digest: number): void {
    const peers = [...this.#digests.keys()].filter((peer) => peer !== this.#parts.self)
    for (const peer of peers) {
      const peerDigest = this.#digestOf(peer, index)
      if (peerDigest === digest) this.#differing.delete(peer)
      else if (peerDigest !== undefined) this.#differs({ index, digest, peer, peerDigest })
    }
  }

  #differs(difference: Difference): void {
    const { index, digest, peer, peerDigest } = difference
    if (this.#isOfMajority(index, peerDigest)) throw new DivergedError(index, digest, peerDigest)
    if (this.#differing.has(peer)) return
    this.#differing.add(peer)
    this.#parts.onDifference(difference)
  }

  #isOfMajority(index: LogIndex, digest: number): boolean {
    const members = this.#parts.members()
    const agrees = (voter: NodeId): number => (this.#digestOf(voter, index) === digest ? 1 : 0)
    return members.voters.length > 0 && quorumValue(members, agrees) === 1
  }

  #record(node: NodeId, index: LogIndex, digest: number): void {
    const digests = this.#digests.get(node) ?? new Map<LogIndex, number>()
    this.#digests.set(node, digests)
    digests.set(index, digest)
    if (digests.size > DIGESTS_MAX) digests.delete(digests.keys().next().value!)
  }

  #digestOf(node: NodeId, index: LogIndex): number | undefined {
    return this.#digests.get(node)?.get(index)
  }
}
