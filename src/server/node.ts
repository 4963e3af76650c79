import { NO_MEMBERS, type NodeId, type RaftNode } from '../../raft/index.js'
import { ClusterStart } from '../cluster/membership/cluster-start.js'
import { type Addresses, Directory } from '../cluster/membership/directory.js'
import { DiskRegistration } from '../cluster/membership/disk-registration.js'
import { DiskSpeed } from '../cluster/membership/disk-speed.js'
import { DurableIndexGossip } from '../cluster/membership/durable-index-gossip.js'
import { EmptyLog } from '../cluster/membership/empty-log.js'
import { FeatureLevel } from '../cluster/membership/feature-level.js'
import { FencedOffError, Fencing } from '../cluster/membership/fencing.js'
import { KnownDisks } from '../cluster/membership/known-disks.js'
import { knownFoundingId } from '../cluster/membership/known-founding-id.js'
import { LeaderRequests } from '../cluster/membership/leader-requests.js'
import { MembershipService } from '../cluster/membership/membership.js'
import { OtherCluster } from '../cluster/membership/other-cluster.js'
import { PreferredLeader } from '../cluster/membership/preferred-leader.js'
import { MembershipReconciler } from '../cluster/membership/reconciler.js'
import type { PeerHandlers } from '../cluster/transport/index.js'
import { incarnationOf } from '../platform/member-id.js'
import { version } from '../platform/version.js'
import { WorkQueue } from '../platform/work-queue.js'
import { streamsMaxOf } from '../protocol/node-limits.js'
import { SLOW_WRITE_MS } from '../replica/disk-queue.js'
import type { ReplicaHandlers } from '../replica/handlers.js'
import { LoggedDisks } from '../replica/logged-disks.js'
import { Proposals } from '../replica/proposals/proposals.js'
import { recover } from '../replica/recover.js'
import { Replica } from '../replica/replica.js'
import { LateRenewals } from '../service/admission/late-renewals.js'
import { SessionBudget } from '../service/admission/session-budget.js'
import { Attachments } from '../service/attachments/attachments.js'
import { diskGauge, memoryGauge } from '../service/reserves/gauges.js'
import { Reserves } from '../service/reserves/reserves.js'
import { ServedClients } from '../service/served-clients.js'
import { CatchUpGarbage } from './catch-up-garbage.js'
import { LaggingClockLog } from './lagging-clock.js'
import { AppliedLog } from './metrics/applied-log.js'
import { NodeMetrics } from './metrics/node-metrics.js'
import type { ClientServing, NodePorts, NodeSettings } from './node-inputs.js'
import { isFitToLead } from './readiness.js'
import { StalledDiskLog } from './stalled-disk.js'

/** Clients move to a new leader within 50 ms, unless they have moved often recently. */
const DRAIN_MS = 500

const SLOW_DISK = 'a write to the log took long: look for other programs that use this disk, or replace it'

/** Creates a node from its parts. It does nothing before it is started. Rejects as `recover` does. */
export async function createNode(settings: NodeSettings, ports: NodePorts): Promise<Node> {
  const { self, proposalLimits: limits } = settings
  const { clock, transport, identity } = ports
  const consensus = await createConsensus(settings, ports)
  const { replica } = consensus
  // Random, so that a reply to an earlier process of this node is never taken for one to this process.
  const firstNumber = randomId(ports)
  const proposals = new Proposals({ self, replica, transport, clock, firstNumber, limits })
  const attachments = new Attachments(replica.machine.hashSeed)
  const reserves = createReserves(settings, ports, replica)
  const served = { replica, proposals, attachments, reserves }
  const members = createMembership(settings, ports, consensus, served, firstNumber)
  const servedClients = createServedClients(settings, ports, served, members)
  const reconciler = new MembershipReconciler({
    ...members,
    self,
    replica,
    transport,
    identity,
    onMembers: () => servedClients.onMembers(),
    onFailed: (error) => fail(ports, error),
  })
  const metrics = createMetrics(settings, ports, { replica, reserves, servedClients }, members)
  const api = ports.createApi(servedClients)
  const parts = { ...consensus, ...members, ...served, proposals, servedClients, reconciler, metrics, api }
  return new Node(parts, ports)
}

export interface NodeParts extends Consensus, MemberParts {
  readonly proposals: Proposals
  readonly attachments: Attachments
  readonly reserves: Reserves
  readonly servedClients: ServedClients
  readonly reconciler: MembershipReconciler
  readonly metrics: NodeMetrics
  readonly api: ClientServing
}

/** How a node starts and stops, and which part handles what the replica and the peers report. */
export class Node {
  readonly #ports: NodePorts
  #stopDirectoryCheck: () => void = () => undefined

  constructor(
    readonly parts: NodeParts,
    ports: NodePorts,
  ) {
    this.#ports = ports
  }

  /** Resolves when the node listens for peers and clients. Rejects if it can't: then only the disk is still open. */
  async start(): Promise<void> {
    const { replica, proposals, attachments, reserves, reconciler, fencing, api } = this.parts
    const { clock, directoryCheck, heap, transport } = this.#ports
    this.#stopDirectoryCheck = directoryCheck.watch(clock, (error) => fail(this.#ports, error))
    heap.start(
      () => replica.machine.heldBytes + proposals.heldBytes + attachments.heldBytes,
      () => replica.machine.sessions.promisedBytes,
    )
    replica.start(this.#replicaHandlers())
    // The transport dials and accepts peers by the directory, so it needs one before it starts.
    reconciler.onApplied()
    // A node that was fenced off stays so after a restart, and must not send anything.
    fencing.begin()
    try {
      await transport.start(this.#peerHandlers())
      // Measures the free space, which decides about the first request already.
      await reserves.start()
      // A sole voter could grant locks although it is fenced off, until it is stopped.
      if (!fencing.isLost) await api.listen()
      this.parts.preferredLeader.start()
    } catch (error) {
      this.#stopGauges()
      await this.#stopWriting()
      throw error
    }
  }

  /** Stops in an order in which no request fails: each step uses the parts that are stopped after it. */
  async stop(): Promise<void> {
    const { replica, proposals, servedClients, preferredLeader, api } = this.parts
    const led = replica.status.role === 'leader'
    this.#stopGauges()
    preferredLeader.stop()
    const successor = preferredLeader.successor()
    await replica.transferLeadership((peer) => successor === undefined || peer === successor)
    // This node forwards its pending requests to the new leader and still answers them, while its clients move there.
    if (led && replica.status.role !== 'leader') await servedClients.untilDrained(DRAIN_MS)
    // Tells the remaining clients to use another node.
    await api.stop()
    proposals.stop()
    // Saves the next process from applying many entries again.
    await replica.checkpoint()
    await this.#stopWriting()
    await this.#ports.disk.close()
  }

  /** Afterwards the data directory may be moved or opened again. Both the replica and the peers cause saves of the identity. */
  async #stopWriting(): Promise<void> {
    await this.parts.replica.stop()
    await this.#ports.transport.stop()
    await this.#ports.identity.flush()
  }

  #stopGauges(): void {
    this.#stopDirectoryCheck()
    this.#ports.heap.stop()
    this.parts.reserves.stop()
  }

  #replicaHandlers(): ReplicaHandlers {
    const { replica, proposals, attachments, reconciler, servedClients, metrics, api } = this.parts
    const { logger, clock, heap } = this.#ports
    const lastIndexAtStart = replica.status.lastIndex
    const appliedLog = new AppliedLog(logger, replica)
    const stalledDisk = new StalledDiskLog(logger)
    const laggingClock = new LaggingClockLog(logger, clock)
    const garbage = new CatchUpGarbage(replica, heap)
    return {
      // Replies come before events: a request whose claim was queued must listen before the claim is decided.
      onApplied: (applied) => {
        proposals.onApplied(applied)
        attachments.onEvents(applied.events)
        attachments.onChanges(applied.changes, applied.otherNames)
        servedClients.onApplied()
        reconciler.onApplied()
        // Entries that an earlier process has applied are not news.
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
        api.setServing(leader !== 0)
        servedClients.onStatus()
        reconciler.onStatus()
        this.parts.preferredLeader.onStatus()
        metrics.onStatus(status)
      },
      onTermApplied: () => reconciler.onTermApplied(),
      onRestored: () => {
        logger.info({ index: replica.appliedIndex }, 'caught up by a snapshot')
        servedClients.onRestored()
        metrics.onSnapshot()
        garbage.onRestored()
        proposals.onRestored()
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
        else if (item.kind === 'digest') replica.onDigest(from, item)
        else if (item.kind === 'durable_index') durableIndexGossip.onReceived(from, item)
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
      },
      onDisconnected: (peer) => {
        replica.onDisconnected(peer)
        leaderRequests.onDisconnected(peer)
        preferredLeader.onDisconnected(peer)
      },
      onHello: (hello, isAccepted) => {
        this.parts.otherCluster.onMet(hello)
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

// ---- consensus: Raft, and the state machine

interface Consensus {
  readonly raft: RaftNode
  readonly replica: Replica
  /** Addresses of members in entries that are not applied yet. */
  readonly loggedAddresses: readonly (Addresses & { readonly id: NodeId })[]
}

async function createConsensus(settings: NodeSettings, ports: NodePorts): Promise<Consensus> {
  const { self, nodes, joins } = settings
  const { disk, transport, clock, random } = ports
  const voters = nodes.map(({ id }) => id)
  const isFounder = !joins && incarnationOf(self) === 0
  const firstMembers = isFounder ? { voters, outgoing: [], learners: [] } : NO_MEMBERS
  const recovered = await recover(
    disk,
    { ...settings.raft, id: self, logsFirstMembers: true },
    firstMembers,
    random,
    settings.workMax,
  )
  const { raft, machine } = recovered
  return {
    raft,
    replica: new Replica({ ...settings, raft, machine, disk, transport, clock }),
    loggedAddresses: recovered.addresses.map(({ node, peer, client }) => ({ id: node, peer, client })),
  }
}

// ---- membership: the members of the cluster, and whether this node is still the one that they know

interface MemberParts {
  readonly directory: Directory
  readonly membership: MembershipService
  readonly leaderRequests: LeaderRequests
  readonly diskSpeed: DiskSpeed
  readonly preferredLeader: PreferredLeader
  readonly featureLevel: FeatureLevel
  readonly diskRegistration: DiskRegistration
  readonly fencing: Fencing
  readonly emptyLog: EmptyLog
  readonly otherCluster: OtherCluster
  readonly loggedDisks: LoggedDisks
  readonly knownDisks: KnownDisks
  readonly durableIndexGossip: DurableIndexGossip
}

function createMembership(
  settings: NodeSettings,
  ports: NodePorts,
  { raft, replica, loggedAddresses }: Consensus,
  { proposals, reserves }: Pick<NodeParts, 'proposals' | 'reserves'>,
  firstNumber: number,
): MemberParts {
  const { self, clusterId, nodes, preference, tokensFromClock, beginsClosed, tickMs } = settings
  const { identity, transport, clock, wallMs, logger } = ports
  const { disk, contacts = [] } = identity.facts
  const onFatal = (error: unknown): void => fail(ports, error)
  const loggedDisks = new LoggedDisks(raft, replica)
  const directory = new Directory(self, [...contacts, ...nodes, ...loggedAddresses], replica)
  const founding = { foundingId: randomId(ports), tokensFromClock, beginsClosed }
  const clusterStart = new ClusterStart({ ...founding, wallMs, onClockBehind: onFatal })
  const shared = { self, replica, proposals, directory }
  const membership = new MembershipService({
    ...shared,
    transport,
    clock,
    electionTimeoutMs: tickMs * settings.raft.electionTicks,
  })
  const peers = { replica, transport, clock }
  const isHealthy = (): boolean => isFitToLead(replica, reserves)
  const isChangingMembers = (): boolean => membership.isChanging()
  const diskSpeed = new DiskSpeed(() => timeProbe(ports))
  const preferredLeader = new PreferredLeader({
    ...peers,
    diskSpeed,
    preference,
    logger,
    isHealthy,
    isChangingMembers,
  })
  return {
    directory,
    diskSpeed,
    preferredLeader,
    membership,
    leaderRequests: new LeaderRequests({ ...peers, membership, preferredLeader, firstNumber }),
    featureLevel: new FeatureLevel({ ...shared, clusterStart, levels: () => transport.levels() }),
    diskRegistration: new DiskRegistration({ ...shared, disk }),
    fencing: new Fencing({
      self,
      disk,
      disks: loggedDisks,
      named: nodes.map(({ id }) => id),
      replica,
      identity,
      fence: () => transport.fence(),
      logger,
      onFatal,
    }),
    otherCluster: new OtherCluster(clock, () => ({
      clusterId,
      foundingId: knownFoundingId(replica.machine, identity),
    })),
    emptyLog: new EmptyLog(replica),
    loggedDisks,
    knownDisks: new KnownDisks(loggedDisks, identity),
    durableIndexGossip: new DurableIndexGossip({ self, replica, transport, clock }),
  }
}

async function timeProbe(ports: NodePorts): Promise<number> {
  const beganMs = ports.clock.nowMs()
  await ports.probeDisk().catch((error: unknown) => fail(ports, error))
  return ports.clock.nowMs() - beganMs
}

// ---- reserves: free space on disk and in memory

function createReserves(
  { self, checkpointBytes }: NodeSettings,
  ports: NodePorts,
  replica: Replica,
): Reserves {
  const { transport, clock, logger, heap, freeDiskBytes } = ports
  const gauges = [
    diskGauge(checkpointBytes, freeDiskBytes, () => replica.machine.heldBytes),
    memoryGauge(heap.limitBytes, () => heap.freeBytes),
  ]
  return new Reserves({ self, replica, transport, clock, gauges, logger })
}

// ---- metrics

function createMetrics(
  { clusterId, self, metricsPrefixes }: NodeSettings,
  { transport }: NodePorts,
  { replica, reserves, servedClients }: Pick<NodeParts, 'replica' | 'reserves' | 'servedClients'>,
  { fencing, otherCluster }: MemberParts,
): NodeMetrics {
  const connected = () => transport.connected()
  const roundTripsMs = () => transport.roundTripsMs()
  const isFencedOff = () => fencing.isFencedOff
  const quotaRefusals = () => ({
    requests: servedClients.rates.refused,
    watches: servedClients.refusedWatches,
  })
  const peers = { connected, roundTripsMs }
  const clients = () => ({
    watches: servedClients.watches,
    lateRenewals: servedClients.context.lateRenewals.count,
  })
  const observed = {
    self,
    clusterId,
    version,
    replica,
    reserves,
    ...peers,
    isFencedOff,
    meetsOtherCluster: () => otherCluster.wasMetRecently,
    quotaRefusals,
    clients,
  }
  return new NodeMetrics(observed, metricsPrefixes)
}

// ---- clients

function createServedClients(
  { clusterId, self, workBudgetMs, renewalsPerSecondMax, preference }: NodeSettings,
  { clock, transport, identity, heap, logger, selectorsInUse }: NodePorts,
  served: Pick<NodeParts, 'replica' | 'proposals' | 'attachments' | 'reserves'>,
  { directory, leaderRequests, fencing, featureLevel, emptyLog }: MemberParts,
): ServedClients {
  return new ServedClients({
    ...served,
    directory,
    leaderRequests,
    clusterId,
    nodeId: self,
    leaderPriority: preference?.priority,
    version,
    clock,
    workQueue: new WorkQueue(clock, workBudgetMs),
    replyQueue: new WorkQueue(clock, workBudgetMs),
    readQueue: new WorkQueue(clock, workBudgetMs),
    streamsMax: streamsMaxOf(heap.limitBytes),
    lateRenewals: new LateRenewals(served.replica),
    sessionBudget: new SessionBudget(served.replica, renewalsPerSecondMax),
    connected: () => transport.connected(),
    foundingId: () => knownFoundingId(served.replica.machine, identity) || emptyLog.awaitedFoundingId,
    levelProblem: () => featureLevel.problem(),
    selectorsInUse: async (member) => (await selectorsInUse?.(member)) ?? [],
    isWaiting: () => emptyLog.isWaiting,
    fencedOff: () => fencing.reason,
    logger,
  })
}

/** A whole number from 1 to 2^52. JSON and protobuf can carry it, also after a node has counted up from it. */
function randomId({ random }: NodePorts): number {
  return 1 + Math.floor(random() * 2 ** 52)
}

function fail({ logger, onFatal }: NodePorts, error: unknown): void {
  // A node that was fenced off does not end: the repair logs what follows.
  if (!(error instanceof FencedOffError)) logger.fatal({ err: error }, 'stopped')
  onFatal(error instanceof Error ? error : new Error(String(error)))
}
