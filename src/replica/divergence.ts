import { type Configuration, type LogIndex, membersOf, type NodeId, quorumValue } from '../../raft/index.js'
import { DataError } from '../platform/data-error.js'
import type { DigestItem } from './ports/transport.js'

/**
 * Digests are compared once per this interval of cluster time. Entries carry that time, so all nodes compare
 * at the same entries.
 */
const INTERVAL_MS = 1_000
/** The number of digests kept for each node, which lets one node lag a minute behind another. */
const DIGESTS_MAX = 64

/** Describes a peer whose digest differs from this node's, without a majority on the peer's side. */
export interface Difference {
  readonly index: LogIndex
  readonly digest: number
  readonly peer: NodeId
  readonly peerDigest: number
}

/**
 * This node's state machine differs from that of a majority (fault 13), so none of its replies can be
 * trusted.
 */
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
  /** Called when a peer's digest begins to differ, but not again while it keeps differing. */
  readonly onDifference: (difference: Difference) => void
}

/**
 * Compares the digests of all nodes' state machines at the first entry of each second of cluster time. A
 * digest covers all earlier entries, so a lost message only delays the detection of a difference.
 */
export class DivergenceDetector {
  readonly #parts: DivergenceParts
  readonly #digests = new Map<NodeId, Map<LogIndex, number>>()
  readonly #differing = new Set<NodeId>()

  constructor(parts: DivergenceParts) {
    this.#parts = parts
  }

  /**
   * `from` and `to` are the cluster times before and after the entry. Throws a `DivergedError` if a majority
   * has already reported a different digest.
   */
  onApplied(index: LogIndex, from: number, to: number, digest: number): void {
    if (Math.floor(from / INTERVAL_MS) === Math.floor(to / INTERVAL_MS)) return
    const { self, members, send } = this.#parts
    this.#record(self, index, digest)
    for (const peer of membersOf(members())) if (peer !== self) send(peer, { kind: 'digest', index, digest })
    this.#compare(index, digest)
  }

  /** Records a peer's digest. Throws a `DivergedError` if a majority disagrees with this node. */
  onReported(from: NodeId, { index, digest }: DigestItem): void {
    this.#record(from, index, digest)
    const own = this.#digestOf(this.#parts.self, index)
    if (own !== undefined) this.#compare(index, own)
  }

  /** Forgets this node's digests, because its state machine has been replaced. */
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
