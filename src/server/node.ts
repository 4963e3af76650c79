import type { PeerHandlers } from '../cluster/transport/index.js'
import { SLOW_WRITE_MS } from '../replica/disk-queue.js'
import type { ReplicaHandlers } from '../replica/handlers.js'
import { CatchUpGarbage } from './catch-up-garbage.js'
import { LaggingClockLog } from './lagging-clock.js'
import { AppliedLog } from './metrics/applied-log.js'
import type { NodePorts, NodeSettings } from './node-inputs.js'
import { createParts, fail, type NodeParts } from './node-parts.js'
import { StalledDiskLog } from './stalled-disk.js'

/**
 * How long a former leader waits for its clients to leave. They usually move to the new leader within 50 ms.
 */
const DRAIN_MS = 500

const SLOW_DISK = 'a write to the log took long: look for other programs that use this disk, or replace it'

/** Creates a node, which does nothing until it is started. Rejects as `recover` does. */
export async function createNode(settings: NodeSettings, ports: NodePorts): Promise<Node> {
  return new Node(await createParts(settings, ports), ports)
}

/** Starts and stops the parts of a node, and routes the events of the replica and the peers to them. */
export class Node {
  readonly #ports: NodePorts
  #stopDirectoryCheck: () => void = () => undefined

  constructor(
    readonly parts: NodeParts,
    ports: NodePorts,
  ) {
    this.#ports = ports
  }

  /**
   * Resolves when the node listens for peers and clients. If it rejects, everything is stopped, but the disk
   * is still open.
   */
  async start(): Promise<void> {
    const { replica, proposals, attachments, reserves, reconciler, fencing, api } = this.parts
    const { clock, directoryCheck, heap, transport } = this.#ports
    this.#stopDirectoryCheck = directoryCheck.watch(
      clock,
      () => replica.status.lastIndex,
      (error) => fail(this.#ports, error),
    )
    heap.start(
      () => replica.machine.heldBytes + proposals.heldBytes + attachments.heldBytes,
      () => replica.machine.sessions.promisedBytes,
    )
    replica.start(this.#replicaHandlers())
    // Give the transport its directory of peers, which it needs before it starts.
    reconciler.onApplied()
    // A node that was fenced off stays so after a restart, and must not send anything.
    fencing.begin()
    try {
      await transport.start(this.#peerHandlers())
      // The free space must be measured before the first request is admitted.
      await reserves.start()
      // A node that has lost its disk takes no clients: if it took itself for the only voter, it could grant
      // locks on its own.
      if (!fencing.isLost) await api.listen()
      this.parts.preferredLeader.start()
    } catch (error) {
      this.#stopGauges()
      this.parts.scheduler.stop()
      await this.#stopWriting()
      throw error
    }
  }

  /**
   * Stops the node without failing requests. The order matters, because each step uses the parts that are
   * stopped after it.
   */
  async stop(): Promise<void> {
    const { replica, proposals, servedClients, preferredLeader, api } = this.parts
    const led = replica.status.role === 'leader'
    this.#stopGauges()
    preferredLeader.stop()
    const successor = preferredLeader.successor()
    await replica.transferLeadership((peer) => successor === undefined || peer === successor)
    // While its clients move to the new leader, this node still forwards and answers their requests.
    if (led && replica.status.role !== 'leader') await servedClients.untilDrained(DRAIN_MS)
    // Tells the remaining clients to use another node.
    await api.stop()
    // Stop the scheduler only now, because it reports this node's clock, and a new leader delays scheduled
    // runs while a connected voter's report is missing.
    this.parts.scheduler.stop()
    this.parts.unloggedRenewals.stop()
    proposals.stop()
    // A checkpoint spares the next process from replaying the log.
    await replica.checkpoint()
    await this.#stopWriting()
    await this.#ports.disk.close()
  }

  /**
   * Ends all writes, so that the data directory may be moved or reopened. The identity is flushed last,
   * because both the replica and the transport cause it to be saved.
   */
  async #stopWriting(): Promise<void> {
    this.parts.steadySessions.stop()
    await this.parts.replica.stop()
    await this.#ports.transport.stop()
    await this.#ports.identity.flush()
  }

  #stopGauges(): void {
    this.#stopDirectoryCheck()
    this.parts.durableIndexGossip.stop()
    this.#ports.heap.stop()
    this.parts.reserves.stop()
  }

  #replicaHandlers(): ReplicaHandlers {
    const { replica, proposals, attachments, reconciler, scheduler, servedClients, metrics, api } = this.parts
    const { steadySessions, unloggedRenewals } = this.parts
    const { logger, clock, heap } = this.#ports
    const lastIndexAtStart = replica.status.lastIndex
    const appliedLog = new AppliedLog(logger, replica)
    const stalledDisk = new StalledDiskLog(logger)
    const laggingClock = new LaggingClockLog(logger, clock)
    const garbage = new CatchUpGarbage(replica, heap)
    return {
      // Replies come first, because a `queued` reply registers its request for the claim's later event.
      onApplied: (applied) => {
        steadySessions.onApplied(applied)
        proposals.onApplied(applied)
        attachments.onEvents(applied.events)
        attachments.onChanges(applied.changes, applied.otherNames)
        servedClients.onApplied()
        reconciler.onApplied()
        scheduler.onApplied(applied)
        // Do not count or log entries that an earlier process may already have applied.
        if (applied.index <= lastIndexAtStart) {
          metrics.onReplayed()
          return appliedLog.skip()
        }
        metrics.onApplied(applied)
        appliedLog.onApplied(applied)
      },
      onStatus: (status) => {
        const { role, term, leader, config: members } = status
        logger.info({ role, term, leader, members }, 'status')
        proposals.onStatus(status)
        steadySessions.onStatus()
        unloggedRenewals.onStatus()
        api.setServing(leader !== 0)
        servedClients.onStatus()
        reconciler.onStatus()
        scheduler.onStatus()
        this.parts.preferredLeader.onStatus()
        metrics.onStatus(status)
      },
      onProgress: () => unloggedRenewals.onProgress(),
      onTermApplied: () => reconciler.onTermApplied(),
      onRestored: () => {
        logger.info({ index: replica.appliedIndex }, 'caught up by a snapshot')
        servedClients.onRestored()
        metrics.onSnapshot()
        garbage.onRestored()
        proposals.onRestored()
        scheduler.onStatus()
        reconciler.onApplied()
      },
      onStepped: (durableIndex) => {
        reconciler.onStepped(durableIndex)
        stalledDisk.onStepped(replica.writingForMs)
        laggingClock.onStepped(replica.clockLagMs)
        garbage.onStepped()
      },
      onLogWritten: (tookMs) => {
        stalledDisk.onWritten()
        metrics.onLogWritten(tookMs)
        this.parts.diskSpeed.onWritten(tookMs)
        if (tookMs > SLOW_WRITE_MS) logger.warn({ reason: 'slow disk', tookMs }, SLOW_DISK)
      },
      onCheckpoint: (checkpoint) => {
        logger.debug(checkpoint, 'checkpoint written')
        metrics.onCheckpoint(checkpoint)
      },
      ...this.#faultHandlers(),
    }
  }

  #faultHandlers(): Pick<ReplicaHandlers, 'onDifference' | 'onForbidden' | 'onFatal'> {
    const { logger, transport } = this.#ports
    return {
      onDifference: (difference) =>
        logger.error(
          difference,
          'two nodes have computed different states from the same log, because of a bug or faulty hardware: a node that a majority contradicts stops by itself; if none stops, keep both data directories, and report it',
        ),
      onForbidden: (node, op) => {
        logger.error(
          { node, op },
          'ignored a command that this sender may not propose: another program may be connected to a peer port; check who can reach it',
        )
        transport.closeInbound(node, `it sent '${op}'`)
      },
      onFatal: (error) => fail(this.#ports, error),
    }
  }

  #peerHandlers(): PeerHandlers {
    const { raft, replica, proposals, reserves, reconciler, fencing, knownDisks, durableIndexGossip } =
      this.parts
    const { leaderRequests, preferredLeader, emptyLog } = this.parts
    const onFailed = (error: unknown): void => fail(this.#ports, error)
    return {
      onItem: (from, item) => {
        if (item.kind === 'raft' && !emptyLog.admits(from, item.message)) return
        if (item.kind === 'raft') replica.onRaftMessage(from, item.message)
        else if (item.kind === 'forward') proposals.onForwarded(item.batch)
        else if (item.kind === 'renew') this.parts.unloggedRenewals.onRequest(from, item)
        else if (item.kind === 'renewed') this.parts.unloggedRenewals.onAnswer(item)
        else if (item.kind === 'digest') replica.onDigest(from, item)
        else if (item.kind === 'durable_index') durableIndexGossip.onReceived(from, item)
        else if (item.kind === 'wall_clock') this.parts.scheduler.onReceived(from, item)
        else if (item.kind === 'low') reserves.onReceived(from, item)
        else if (item.kind === 'member_request') leaderRequests.onRequest(from, item).catch(onFailed)
        else if (item.kind === 'member_reply') leaderRequests.onReply(from, item)
        else if (item.kind === 'priority' || item.kind === 'chosen' || item.kind === 'fitness')
          preferredLeader.onReceived(from, item)
        else replica.onSnapshotItem(from, item)
      },
      onConnected: (peer) => {
        durableIndexGossip.onConnected(peer)
        proposals.onConnected(peer)
        this.parts.scheduler.onConnected()
      },
      onDisconnected: (peer) => {
        replica.onDisconnected(peer)
        leaderRequests.onDisconnected(peer)
        preferredLeader.onDisconnected(peer)
      },
      onHello: (hello, isAccepted) => {
        this.parts.otherCluster.onMet(hello)
        this.parts.membership.onHello(hello)
        emptyLog.onHello(hello, isAccepted)
        reconciler.onHello(hello, isAccepted)
      },
      onGreeted: () => reconciler.announce(),
      onFencedOff: (peer, reason, fenceReason) => fencing.onReported(peer, reason, fenceReason),
      remember: (peer, disk) => {
        const remembered = knownDisks.meet(peer, disk)
        remembered?.catch(onFailed)
        return remembered
      },
      lastIndex: () => raft.view().lastIndex,
    }
  }
}
