import type { Logger } from 'pino'
import { membersOf, type NodeId } from '../../../raft/index.js'
import { DataError } from '../../platform/data-error.js'
import { numberOf } from '../../platform/member-id.js'
import type { FenceReason, FenceReport, IdentityStore } from '../../replica/ports/identity-store.js'
import type { Replica } from '../../replica/replica.js'
import type { PeerDirectory } from '../transport/index.js'

const LOST: Readonly<Record<FenceReason, string>> = {
  other_disk: 'the cluster knows this node on another disk',
  earlier_copy: 'the disk of this node is an earlier copy of itself',
}

const REPORTED =
  'a peer reports that this node no longer has its disk: it is fenced off, and rejoins by itself once enough peers have reported it'
const CONTRADICTED =
  'a peer knows this node on another disk, but the log of this node has the present one: is this data directory a copy, or are there two clusters of this name?'

/** The data directory of this node was emptied, is another node's, or was replaced by an earlier copy. */
export class FencedOffError extends DataError {
  override readonly name = 'FencedOffError'

  constructor(
    readonly fenceReason: FenceReason,
    reason: string,
  ) {
    super(
      `${LOST[fenceReason]} (${reason}); it can only rejoin, through the other nodes in its configuration`,
    )
  }
}

/** Replacing a disk is routine, and the node rejoins by itself. Going back to an earlier copy of a disk is always a mistake. */
export function logLevelOf(fenceReason: FenceReason): 'warn' | 'error' {
  return fenceReason === 'other_disk' ? 'warn' : 'error'
}

export interface FencingParts {
  readonly self: NodeId
  /** The disk that this node is on. */
  readonly disk: number
  /** According to its whole log, committed or not. */
  readonly disks: PeerDirectory['disks']
  /** The nodes in its configuration file: they determine the majority as long as its log has no configuration. */
  readonly named: readonly NodeId[]
  readonly replica: Pick<Replica, 'status' | 'machine'>
  readonly identity: IdentityStore
  /** From now on nothing may be sent to peers, and nothing accepted from them. */
  readonly fence: () => void
  readonly logger: Pick<Logger, 'warn' | 'error'>
  /** With a `FencedOffError` the disk is lost; with any other error a report could not be saved. */
  readonly onFatal: (error: unknown) => void
}

/**
 * Keeps a node that may have lost acknowledged data from voting (faults 17, 26). The report of one peer is enough for that, and it is
 * saved: on a disk that was reported the node never votes again, whichever nodes restart. But a peer may be wrong. So the disk is only
 * considered lost, and the node repaired, when as many nodes have reported it as are needed to elect a leader without this one.
 * Not all of them may remember the disk, so it is also considered lost when the other nodes are known to have a leader.
 */
export class Fencing {
  readonly #parts: FencingParts
  #reason = ''
  #isLost = false

  constructor(parts: FencingParts) {
    this.#parts = parts
  }

  /** To be called before anything is sent: earlier reports remain valid after a restart. */
  begin(): void {
    this.onNews()
    const newest = this.#reports.at(-1)
    if (newest === undefined) return
    this.#fence(newest.reason)
    this.#saved(newest)
  }

  /** A peer reports a lost disk. It is wrong if it knows another disk, and the log of this node has the present one. */
  onReported(peer: NodeId, reason: string, fenceReason: FenceReason): void {
    const { self, disk, disks, logger } = this.#parts
    if (fenceReason === 'other_disk' && disks.get(self) === disk) logger.error({ reason }, CONTRADICTED)
    else this.onShown(peer, reason, fenceReason)
  }

  /** A peer has shown a loss, whatever the log of this node says. */
  onShown(peer: NodeId, reason: string, fenceReason: FenceReason): void {
    const { identity, onFatal } = this.#parts
    this.#fence(reason)
    const node = numberOf(peer)
    if (this.#reports.some((report) => report.node === node)) return
    const report = { node, fenceReason, reason }
    const saved = identity.save({ ...identity.facts, fenceReports: [...this.#reports, report] })
    saved.then(() => this.#saved(report), onFatal)
  }

  /** Whether a peer has reported this disk. */
  get isFencedOff(): boolean {
    return this.#reports.length > 0
  }

  /** Whether the disk is given up: the node must be repaired. */
  get isLost(): boolean {
    return this.#isLost
  }

  /** Why this node is fenced off; '' if it isn't. */
  get reason(): string {
    return this.#reason
  }

  /** The other nodes have a leader. A majority has elected it without this node, which counts as much as its reports. */
  othersLead(): void {
    const newest = this.#reports.at(-1)
    if (newest !== undefined) this.#lose(newest.fenceReason, newest.reason)
  }

  /** The log may have another disk for this node. If that is not committed, the node is fenced off; if it is, the disk is lost. */
  onNews(): void {
    const { self, disk, disks, replica } = this.#parts
    const isAnother = (known: number | undefined): boolean => known !== undefined && known !== disk
    if (isAnother(disks.get(self))) this.#fence('its own log has another disk for it')
    if (isAnother(replica.machine.disks.all.get(self))) this.#lose('other_disk', 'according to its own log')
  }

  #saved({ node: peer, fenceReason, reason }: FenceReport): void {
    const [reports, needed] = [this.#reports.length, this.#needed]
    this.#parts.logger[logLevelOf(fenceReason)]({ peer, fenceReason, reason, reports, needed }, REPORTED)
    if (reports >= needed) this.#lose(fenceReason, reason)
  }

  get #reports(): readonly FenceReport[] {
    return this.#parts.identity.facts.fenceReports
  }

  /** As many nodes as are needed to elect a leader. This node is not among them. */
  get #needed(): number {
    const { named, replica } = this.#parts
    const { voters } = replica.status.config
    return Math.floor((voters.length > 0 ? voters : named).length / 2) + 1
  }

  #fence(reason: string): void {
    this.#reason = reason
    this.#parts.fence()
  }

  #lose(fenceReason: FenceReason, reason: string): void {
    if (this.#isLost) return
    this.#isLost = true
    this.#fence(reason)
    this.#parts.onFatal(new FencedOffError(fenceReason, reason))
  }
}

/** Saves that a committed configuration has this node, once: a node that never was a member may be added again. */
export async function noteMember(
  self: NodeId,
  { config, configCommitted }: Replica['status'],
  identity: IdentityStore,
): Promise<void> {
  if (!configCommitted || identity.facts.wasMember || !membersOf(config).includes(self)) return
  await identity.save({ ...identity.facts, wasMember: true })
}
