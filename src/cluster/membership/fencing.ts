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

/**
 * Replacing a disk is routine, so it is only a warning. Going back to an earlier copy of a disk is always a
 * mistake.
 */
export function logLevelOf(fenceReason: FenceReason): 'warn' | 'error' {
  return fenceReason === 'other_disk' ? 'warn' : 'error'
}

export interface FencingParts {
  readonly self: NodeId
  readonly disk: number
  /** The disk id of each member according to this node's log, including uncommitted entries. */
  readonly disks: PeerDirectory['disks']
  /** The nodes in the configuration file. They determine the majority until the log has a configuration. */
  readonly named: readonly NodeId[]
  readonly replica: Pick<Replica, 'status' | 'machine'>
  readonly identity: IdentityStore
  readonly fence: () => void
  readonly logger: Pick<Logger, 'warn' | 'error'>
  /** Gets a `FencedOffError` if the disk is lost, or any other error if a report could not be saved. */
  readonly onFatal: (error: unknown) => void
}

/**
 * Keeps a node that may have lost acknowledged data from voting (faults 17, 26). One peer's report fences the
 * node off. The report is saved, so the node never votes again from this disk.
 *
 * One peer may be wrong, so the node gives up its disk for repair only on stronger evidence: reports from a
 * majority, a leader among the other nodes, or its own committed log.
 */
export class Fencing {
  readonly #parts: FencingParts
  #reason = ''
  #isLost = false

  constructor(parts: FencingParts) {
    this.#parts = parts
  }

  /** Applies the reports that were saved before a restart. Call it before anything is sent. */
  begin(): void {
    this.onNews()
    const newest = this.#reports.at(-1)
    if (newest === undefined) return
    this.#fence(newest.reason)
    this.#saved(newest)
  }

  /**
   * Handles a peer's report that this node has lost its disk. A report of `other_disk` is logged and ignored
   * if this node's own log confirms the present disk.
   */
  onReported(peer: NodeId, reason: string, fenceReason: FenceReason): void {
    const { self, disk, disks, logger } = this.#parts
    if (fenceReason === 'other_disk' && disks.get(self) === disk) logger.error({ reason }, CONTRADICTED)
    else this.onShown(peer, reason, fenceReason)
  }

  /** Fences this node off and saves the peer's report, whatever this node's own log says. */
  onShown(peer: NodeId, reason: string, fenceReason: FenceReason): void {
    const { identity, onFatal } = this.#parts
    this.#fence(reason)
    const node = numberOf(peer)
    if (this.#reports.some((report) => report.node === node)) return
    const report = { node, fenceReason, reason }
    const saved = identity.save({ ...identity.facts, fenceReports: [...this.#reports, report] })
    saved.then(() => this.#saved(report), onFatal)
  }

  get isFencedOff(): boolean {
    return this.#reports.length > 0
  }

  /** True if the disk has been given up, and the node must be repaired. */
  get isLost(): boolean {
    return this.#isLost
  }

  /** Why this node is fenced off, or '' if it is not. */
  get reason(): string {
    return this.#reason
  }

  /**
   * Call this when the other nodes have elected a leader without this node. If a peer has reported the disk
   * as lost, it is then given up.
   */
  othersLead(): void {
    const newest = this.#reports.at(-1)
    if (newest !== undefined) this.#lose(newest.fenceReason, newest.reason)
  }

  /**
   * Checks whether the log registers another disk for this node. An uncommitted entry fences the node off,
   * and a committed one means that the disk is lost.
   */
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

  /** The number of reports from peers that proves the loss: a majority of the voters. */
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

/**
 * Records on disk that this node has been a committed member, so that it does not add itself again after an
 * operator removes it.
 */
export async function noteMember(
  self: NodeId,
  { config, configCommitted }: Replica['status'],
  identity: IdentityStore,
): Promise<void> {
  if (!configCommitted || identity.facts.wasMember || !membersOf(config).includes(self)) return
  await identity.save({ ...identity.facts, wasMember: true })
}
