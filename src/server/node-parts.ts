/** Makes the parts of a node, and connects them. */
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
import { Scheduler } from '../cluster/schedules/scheduler.js'
import { incarnationOf } from '../platform/member-id.js'
import { version } from '../platform/version.js'
import { WorkQueue } from '../platform/work-queue.js'
import { streamsMaxOf } from '../protocol/node-limits.js'
import { LoggedDisks } from '../replica/logged-disks.js'
import { Proposals } from '../replica/proposals/proposals.js'
import { recover } from '../replica/recover.js'
import { SteadySessions } from '../replica/renewals/steady-sessions.js'
import { UnloggedRenewals } from '../replica/renewals/unlogged-renewals.js'
import { Replica } from '../replica/replica.js'
import { LateRenewals } from '../service/admission/late-renewals.js'
import { SessionBudget } from '../service/admission/session-budget.js'
import { Attachments } from '../service/attachments/attachments.js'
import { diskGauge, memoryGauge } from '../service/reserves/gauges.js'
import { Reserves } from '../service/reserves/reserves.js'
import { ServedClients } from '../service/served-clients.js'
import { NodeMetrics } from './metrics/node-metrics.js'
import type { ClientServing, NodePorts, NodeSettings } from './node-inputs.js'
import { isFitToLead } from './readiness.js'

/** Rejects as `recover` does. */
export async function createParts(settings: NodeSettings, ports: NodePorts): Promise<NodeParts> {
  const { self, proposalLimits: limits } = settings
  const { clock, transport, identity } = ports
  const consensus = await createConsensus(settings, ports)
  const { replica } = consensus
  // Request numbers start at random, so that replies to an earlier process of this node cannot match a new
  // request.
  const firstNumber = randomId(ports)
  const proposals = new Proposals({ self, replica, transport, clock, firstNumber, limits })
  const steadySessions = new SteadySessions({ replica, proposals, clock })
  const unloggedRenewals = new UnloggedRenewals({
    self,
    replica,
    proposals,
    steadySessions,
    transport,
    clock,
    firstNumber,
    waitMsMax: limits.renewalWaitMsMax,
  })
  const attachments = new Attachments(replica.machine.hashSeed)
  const reserves = createReserves(settings, ports, replica)
  const served = { replica, proposals, unloggedRenewals, attachments, reserves }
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
  const scheduler = new Scheduler({ ...ports, self, replica, proposals })
  return {
    ...consensus,
    ...members,
    ...served,
    steadySessions,
    servedClients,
    reconciler,
    scheduler,
    metrics,
    api,
  }
}

export interface NodeParts extends Consensus, MemberParts {
  readonly proposals: Proposals
  readonly steadySessions: SteadySessions
  readonly unloggedRenewals: UnloggedRenewals
  readonly attachments: Attachments
  readonly reserves: Reserves
  readonly servedClients: ServedClients
  readonly reconciler: MembershipReconciler
  readonly scheduler: Scheduler
  readonly metrics: NodeMetrics
  readonly api: ClientServing
}

interface Consensus {
  readonly raft: RaftNode
  readonly replica: Replica
  /** The members' addresses in entries that are not applied yet. */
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
  const { identity, transport, clock, logger } = ports
  const { disk, contacts = [] } = identity.facts
  const onFatal = (error: unknown): void => fail(ports, error)
  const loggedDisks = new LoggedDisks(raft, replica)
  const directory = new Directory(self, [...contacts, ...nodes, ...loggedAddresses], replica)
  const founding = { foundingId: randomId(ports), tokensFromClock, beginsClosed }
  const clusterStart = new ClusterStart({
    ...founding,
    wallMs: ports.foundingWallMs ?? ports.wallMs,
    onClockBehind: onFatal,
  })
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

function createServedClients(
  { clusterId, self, workBudgetMs, renewalsPerSecondMax, preference }: NodeSettings,
  { clock, wallMs, transport, identity, heap, logger, selectorsInUse }: NodePorts,
  served: Pick<NodeParts, 'replica' | 'proposals' | 'unloggedRenewals' | 'attachments' | 'reserves'>,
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
    wallMs,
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

/** Returns an integer from 1 to 2^52, which leaves room to count up without losing precision in JSON. */
function randomId({ random }: NodePorts): number {
  return 1 + Math.floor(random() * 2 ** 52)
}

export function fail({ logger, onFatal }: NodePorts, error: unknown): void {
  // Being fenced off is not fatal for the process, and the repair loop logs it.
  if (!(error instanceof FencedOffError)) logger.fatal({ err: error }, 'stopped')
  onFatal(error instanceof Error ? error : new Error(String(error)))
}
