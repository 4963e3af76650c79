// Loads the native add-on that decodes strings faster. The codecs import only 'msgpackr/pack', so that the
// test kit runs without the add-on.
import 'msgpackr'
import { join } from 'node:path'
import { RAFT_DEFAULTS } from '../../raft/index.js'
import { refuseOldDirectory } from '../cluster/format-0/directory.js'
import type { EmptyLog } from '../cluster/membership/empty-log.js'
import { MemberCertificates } from '../cluster/membership/member-certificates.js'
import { refuseCopy, watchListedNodes } from '../cluster/recovery/index.js'
import { PeerTransport } from '../cluster/transport/index.js'
import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'
import { systemClock } from '../platform/clock.js'
import { listenAddresses, type NodeConfig } from '../platform/config/config.js'
import { credentialsOf } from '../platform/credentials.js'
import { connectionLimits, descriptorsMax } from '../platform/net/descriptors.js'
import { tryListening } from '../platform/net/listen.js'
import { random } from '../platform/random.js'
import { version } from '../platform/version.js'
import { TURN_BUDGET_MS } from '../platform/work-queue.js'
import { APPLY_BUDGET } from '../replica/applier.js'
import { proposalLimits } from '../replica/proposals/proposals.js'
import {
  closeToOthers,
  DirectoryCheck,
  hasWrites,
  IdentityFile,
  type LevelNodeDisk,
  LOG_DATABASE,
  mayFound,
  openNodeDisk,
  takeStagedDisk,
} from '../storage/node-disk/index.js'
import type { GatewayProcess } from './gateway-process.js'
import { GatewayServing } from './gateway-serving.js'
import { createNode } from './node.js'
import type { NodePorts, NodeSettings } from './node-inputs.js'
import { freeBytes } from './process/free-bytes.js'
import { Heap } from './process/heap.js'
import type { HeapRoom } from './process/heap-growth.js'

const BYTES_PER_MIB = 1024 * 1024

export interface ProcessPorts extends Pick<NodePorts, 'logger' | 'onFatal'> {
  /**
   * The gateway process, which outlives a repair and restart of the node. If it cannot start, neither can the
   * node.
   */
  readonly gateway: GatewayProcess
}

export interface RunningNode {
  /** The member id under which the node runs: see `member-id.ts`. */
  readonly member: number
  /** Whether the node should get a vote when it rejoins as a new member. */
  readonly votes: boolean
  /** Returns true if the node has been a member of a committed configuration. */
  readonly wasMember: () => boolean
  readonly clientAddress: string
  readonly heap: HeapRoom
  readonly emptyLog: EmptyLog
  /** Returns true if a peer has reported that this node has lost acknowledged data. */
  readonly isFencedOff: () => boolean
  /**
   * Call this when the node is fenced off and the other nodes have a leader. The node then treats its disk as
   * lost.
   */
  readonly othersLead: () => void
  /** Sends clients to other nodes, and resolves after the last write. */
  stop(): Promise<void>
}

/**
 * Starts a node on the real clock, disk and network. Rejects, with nothing left running, if the data
 * directory or a port cannot be used.
 */
export async function startNode(config: NodeConfig, processPorts: ProcessPorts): Promise<RunningNode> {
  const { nodes: _, ...own } = config
  const { logger, gateway } = processPorts
  logger.info({ version, runtime: process.version, config: own }, 'starting')
  await refuseOldDirectory(config.data)
  await refuseCopy(config)
  await takeStagedDisk(config.data)
  const joins = config.joins && !(await mayFound(config))
  if (!joins && !(await hasWrites(config.data))) {
    await gateway.started
    await checkPorts(config)
  }
  const disk = await openNodeDisk(config.data, { clusterId: config.clusterId, nodeId: config.id }, (torn) =>
    logger.warn(
      torn,
      'dropped a torn write at the end of the log: a crash or a power failure has interrupted it',
    ),
  )
  try {
    await Promise.all([join(config.data, LOG_DATABASE), disk.records.location].map(closeToOthers))
    const clients = new GatewayServing(config, gateway, logger)
    const ports = await openPorts(config, disk, processPorts, clients)
    await gateway.started
    const node = await createNode(settingsOf({ ...config, joins }, disk, ports), ports)
    const { fencing, emptyLog } = node.parts
    const waitedAs = { clusterId: config.clusterId, nodeId: disk.identity.nodeId }
    if (emptyLog.isEmpty) await ports.identity.save({ ...ports.identity.facts, waitedAs })
    clients.observe(node.parts)
    await node.start()
    clients.onStarted()
    const stopped = new AbortController()
    void watchListedNodes(config, node.parts, logger, stopped.signal)
    return {
      member: disk.identity.nodeId,
      votes: disk.identity.votes ?? true,
      wasMember: () => ports.identity.facts.wasMember,
      clientAddress: config.client,
      heap: ports.heap,
      emptyLog,
      isFencedOff: () => fencing.isFencedOff,
      othersLead: () => fencing.othersLead(),
      stop: async () => {
        stopped.abort()
        await node.stop()
        await clients.close()
      },
    }
  } catch (error) {
    gateway.calls = undefined
    await disk.close()
    throw error
  }
}

/** Checks the ports before a node founds a cluster, because founding cannot be undone. */
async function checkPorts(config: NodeConfig): Promise<void> {
  const { peer, client } = listenAddresses(config)
  await tryListening(peer, 'peers')
  await tryListening(client, 'clients')
}

function settingsOf(config: NodeConfig, disk: LevelNodeDisk, { heap }: NodePorts): NodeSettings {
  const { id, clusterId, joins, timing, storage, metricsPrefixes } = config
  const { tickMs, heartbeatTicks, electionTicks } = timing
  const self = disk.identity.nodeId
  const hasPriorities = config.nodes.some(({ leaderPriority }) => leaderPriority !== undefined)
  const priority = hasPriorities ? (config.leaderPriority ?? 1) : undefined
  return {
    clusterId,
    self,
    nodes: config.nodes.map((node) => (node.id === id ? { ...node, id: self } : node)),
    joins,
    beginsClosed: config.tls !== undefined,
    tokensFromClock: config.tokensFromClock,
    raft: { ...RAFT_DEFAULTS, heartbeatTicks, electionTicks },
    tickMs,
    preference: { priority, roundMs: tickMs * electionTicks },
    checkpointBytes: storage.checkpointMiB * BYTES_PER_MIB,
    applyBudget: APPLY_BUDGET,
    proposalLimits: proposalLimits(heap.limitBytes),
    workBudgetMs: TURN_BUDGET_MS,
    metricsPrefixes,
    renewalsPerSecondMax: config.clients.renewalsPerSecondMax,
  }
}

async function openPorts(
  config: NodeConfig,
  disk: LevelNodeDisk,
  processPorts: ProcessPorts,
  clients: GatewayServing,
): Promise<NodePorts> {
  const { data, clusterId, peer } = config
  const { logger, onFatal } = processPorts
  const credentials = credentialsOf(config, 'peer', logger)
  const descriptors = descriptorsMax()
  const transport = new PeerTransport({
    connectionsMax: connectionLimits(descriptors, config.clients.connectionsMax).peers,
    self: disk.identity.nodeId,
    clusterId,
    address: peer,
    client: config.client,
    listen: listenAddresses(config).peer,
    nodes: config.nodes,
    level: FEATURE_LEVEL,
    disk: disk.identity.disk,
    parts: disk,
    credentials,
    // Round trips that stay above this are logged, because they can cause needless elections.
    roundTripMsMax: (config.timing.tickMs * config.timing.electionTicks) / 4,
    clock: systemClock,
    random,
    logger,
  })
  const certificates = new MemberCertificates(config, credentials, clients.credentials)
  const identity = await IdentityFile.open(data, disk.identity.disk)
  return {
    logger,
    onFatal,
    clock: systemClock,
    wallMs: Date.now,
    random,
    disk,
    identity,
    directoryCheck: await DirectoryCheck.of(data, disk, identity),
    probeDisk: () => disk.log.probe(),
    freeDiskBytes: () => freeBytes(data),
    heap: new Heap(),
    transport,
    selectorsInUse: (member) => certificates.selectorsInUse(member),
    createApi: (servedClients) => clients.portsFor(servedClients, { transport, credentials, descriptors }),
  }
}
