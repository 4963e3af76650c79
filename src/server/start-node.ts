// Loads the native add-on that decodes strings faster. The codecs import 'msgpackr/pack', so that the test kit runs without it.
import 'msgpackr'
import { RAFT_DEFAULTS } from '../../raft/index.js'
import { refuseOldDirectory } from '../cluster/format-0/directory.js'
import { PeerTransport } from '../cluster/transport/index.js'
import { adminNodesOf, hostNamesOf } from '../gateway/admin/admin-nodes.js'
import { AdminServer } from '../gateway/admin/admin-server.js'
import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'
import { systemClock } from '../platform/clock.js'
import { isEmpty, listenAddresses, type NodeConfig } from '../platform/config.js'
import { cpuProfile } from '../platform/cpu-profile.js'
import { credentialsOf } from '../platform/credentials.js'
import { freeBytes } from '../platform/free-bytes.js'
import { releaseWithHashFix } from '../platform/hash-flooding.js'
import { Heap } from '../platform/heap.js'
import { JwtVerifier } from '../platform/jwt/verifier.js'
import { type Logger, tailOf } from '../platform/logger.js'
import { connectionLimits, descriptorsMax, tryListening } from '../platform/port/index.js'
import { random, randomKey } from '../platform/random.js'
import type { CredentialFiles } from '../platform/tls/credential-files.js'
import { version } from '../platform/version.js'
import { TURN_BUDGET_MS } from '../platform/work-queue.js'
import { RefusalError } from '../protocol/refusal.js'
import { APPLY_BUDGET } from '../replica/applier.js'
import { proposalLimits } from '../replica/proposals/proposals.js'
import { AuditFiles } from '../service/audit-log/audit-files.js'
import { AuditLog } from '../service/audit-log/audit-log.js'
import { ConnectCalls } from '../service/connect-calls.js'
import type { Diagnose } from '../service/debug-calls.js'
import type { FrontEnd } from '../service/front-end.js'
import { ApiServer, type ApiServerParts } from '../service/server.js'
import { DirectoryCheck, IdentityFile, type LevelNodeDisk, openNodeDisk } from '../storage/node-disk/index.js'
import { addProcessMetrics } from './metrics/process-metrics.js'
import { createNode, type Node, type NodePorts, type NodeSettings } from './node.js'
import { checksOf } from './readiness.js'

const BYTES_PER_MIB = 1024 * 1024

export interface ProcessPorts extends Pick<NodePorts, 'logger' | 'onFatal'> {
  /**
   * Undefined: the node shows its health and metrics nowhere. If its port is taken, the node does not start; but if the data
   * directory is in use as well, that is reported, because it names the other process.
   */
  readonly admin?: Promise<AdminServer | undefined>
}

export interface RunningNode {
  /** The member of the cluster that it runs as: see `member-id.ts`. */
  readonly member: number
  /** Whether its next incarnation is to have a vote. */
  readonly votes: boolean
  /** Whether a committed configuration has had it. */
  readonly wasMember: () => boolean
  readonly clientAddress: string
  /** A peer has reported that this node has lost acknowledged data, but not enough peers to consider its disk lost. */
  readonly isFencedOff: () => boolean
  /** To be called when the node is fenced off and the other nodes have a leader. */
  readonly othersLead: () => void
  /** Sends clients to other nodes, and ends after the last write. */
  stop(): Promise<void>
}

/**
 * A node of the server: on the real clock, disk and network. Rejects, with nothing left running, if the data directory or a port can't be
 * used.
 */
export async function startNode(config: NodeConfig, processPorts: ProcessPorts): Promise<RunningNode> {
  const { nodes: _, ...own } = config
  const versions = { version, runtime: process.version }
  processPorts.logger.info({ ...versions, config: own }, 'starting')
  warnOfHashFlooding(processPorts.logger)
  if (isEmpty(config.data)) await processPorts.admin
  await refuseOldDirectory(config.data)
  await prepare(config, processPorts.logger)
  const disk = await openNodeDisk(config.data, { clusterId: config.clusterId, nodeId: config.id })
  try {
    const admin = await processPorts.admin
    const audit = auditOf(config, processPorts.logger)
    const diagnose: Diagnose = async (profileMs, signal) => ({
      cpuProfile: profileMs === 0 ? '' : await profileIfAllowed(config, profileMs, signal),
      config: JSON.stringify({ ...versions, config }, undefined, 2),
      metrics: await node.parts.metrics.registry.metrics(),
      log: tailOf(processPorts.logger),
    })
    let api!: ApiServer
    const ports = await openPorts(config, disk, processPorts, (frontEnd, parts) => {
      api = new ApiServer(frontEnd, { ...parts, audit, diagnose })
      return api
    })
    const node = await createNode(settingsOf(config, disk, ports), ports)
    await node.start()
    observe(node, api, admin)
    // Also shows at once whether the log can be written.
    audit?.log.record({ event: 'node started', version })
    const { fencing } = node.parts
    return {
      member: disk.identity.nodeId,
      votes: disk.identity.votes ?? true,
      wasMember: () => ports.identity.facts.wasMember,
      clientAddress: config.client,
      isFencedOff: () => fencing.isFencedOff,
      othersLead: () => fencing.othersLead(),
      stop: async () => {
        await node.stop()
        admin?.observe(undefined)
        await audit?.log.close()
      },
    }
  } catch (error) {
    await disk.close()
    throw error
  }
}

/**
 * The port for operators, which also replies while the node is repaired and started again. Undefined if the node has none.
 * Rejects with a `ListenError` or a `CredentialsError`.
 */
export async function openAdminServer(config: NodeConfig, logger: Logger): Promise<AdminServer | undefined> {
  if (config.admin === undefined) return undefined
  const credentials = credentialsOf(config, 'client', logger)
  const admin = new AdminServer({
    credentials,
    connectionsMax: connectionLimits(descriptorsMax(), config.clients.connectionsMax).operators,
    clock: systemClock,
    logger,
    otherNodes: adminNodesOf(config.nodes.filter(({ id }) => id !== config.id)),
    hostNames: hostNamesOf(config.nodes),
  })
  await admin.listen(config.admin).catch((error: unknown) => {
    admin.close()
    throw error
  })
  return admin
}

/** The node starts anyway: a distribution may have added the fix, and a node that stays down is the greater harm. */
function warnOfHashFlooding(logger: Logger): void {
  const upgradeTo = releaseWithHashFix(process.versions.node)
  if (upgradeTo === undefined) return
  const problem = 'with this release of Node.js, any client can stall the node (CVE-2026-21717)'
  logger.warn({ runtime: process.version, upgradeTo }, `${problem}; upgrade Node.js`)
}

function observe({ parts }: Node, api: ApiServer, admin: AdminServer | undefined): void {
  const { metrics, replica, reserves, fencing, frontEnd } = parts
  const { registry } = metrics
  addProcessMetrics(registry, () => api.portsStatus)
  admin?.observe({
    registry,
    checks: () =>
      checksOf({
        replica,
        reserves,
        fencedOff: () => fencing.reason,
        certificateExpiresMs: api.portsStatus.certificateExpiresMs,
      }),
    api,
    connectCalls: new ConnectCalls(api, frontEnd.context),
  })
}

/** A node that has founded a cluster stays in it, with or without --join: so it founds none if it can't listen. */
async function prepare(config: NodeConfig, logger: Logger): Promise<void> {
  const { data, joins } = config
  if (isEmpty(data)) {
    const { peer, client } = listenAddresses(config)
    await tryListening(peer, 'peers')
    await tryListening(client, 'clients')
  } else if (joins)
    logger.info(
      { data },
      'this data directory is not empty: the node continues as the same member, and --join has no effect; if it was not to found a cluster of its own, stop it, empty the directory, and start it again',
    )
}

function settingsOf(config: NodeConfig, disk: LevelNodeDisk, { heap }: NodePorts): NodeSettings {
  const { id, clusterId, joins, timing, storage, metricsPrefixes } = config
  const { tickMs, heartbeatTicks, electionTicks } = timing
  const self = disk.identity.nodeId
  return {
    clusterId,
    self,
    nodes: config.nodes.map((node) => (node.id === id ? { ...node, id: self } : node)),
    joins,
    clientAddress: listenAddresses(config).client,
    raft: { ...RAFT_DEFAULTS, heartbeatTicks, electionTicks },
    tickMs,
    checkpointBytes: storage.checkpointMiB * BYTES_PER_MIB,
    applyBudget: APPLY_BUDGET,
    proposalLimits: proposalLimits(heap.limitBytes),
    workBudgetMs: TURN_BUDGET_MS,
    metricsPrefixes,
  }
}

/** V8 goes through the whole heap when a profile begins, in one pause. */
async function profileIfAllowed({ clients }: NodeConfig, ms: number, signal: AbortSignal): Promise<string> {
  if (clients.mayProfile) return await cpuProfile(ms, signal)
  const remedy = 'set clients.mayProfile to true in its configuration, and restart it'
  throw new RefusalError('UNSUPPORTED', `this node takes no CPU profiles, because they pause it; ${remedy}`)
}

function auditOf({ audit }: NodeConfig, logger: Logger): ApiServerParts['audit'] {
  if (audit === undefined) return undefined
  const { directory, operations } = audit
  const log = new AuditLog({ files: new AuditFiles(directory, audit), clock: systemClock, logger })
  return { log, operations }
}

/** 0 without TLS. */
function expiryOf(credentials: CredentialFiles | undefined): number {
  return credentials === undefined ? 0 : credentials.current().chain.expiresMs
}

async function openPorts(
  config: NodeConfig,
  disk: LevelNodeDisk,
  processPorts: ProcessPorts,
  createApi: (frontEnd: FrontEnd, parts: Omit<ApiServerParts, 'audit' | 'diagnose'>) => ApiServer,
): Promise<NodePorts> {
  const { data, clusterId, peer } = config
  const { logger } = processPorts
  const own = { peer: credentialsOf(config, 'peer', logger), client: credentialsOf(config, 'client', logger) }
  const jwt = config.jwt && new JwtVerifier(config.jwt, logger)
  const descriptors = descriptorsMax()
  const places = connectionLimits(descriptors, config.clients.connectionsMax)
  const transport = new PeerTransport({
    connectionsMax: places.peers,
    self: disk.identity.nodeId,
    clusterId,
    address: peer,
    client: config.client,
    listen: listenAddresses(config).peer,
    nodes: config.nodes,
    level: FEATURE_LEVEL,
    disk: disk.identity.disk,
    parts: disk,
    credentials: own.peer,
    // A heartbeat should take well under half of an election timeout.
    roundTripMsMax: (config.timing.tickMs * config.timing.electionTicks) / 4,
    clock: systemClock,
    random,
    logger,
  })
  const heap = new Heap()
  const sockets = {
    descriptorsMax: descriptors,
    connectionsMax: places.clients,
    heapLimitBytes: heap.limitBytes,
    credentials: own.client,
    certificateExpiresMs: () => Math.min(expiryOf(own.peer), expiryOf(own.client)),
    peerFigures: () => transport.figures,
  }
  return {
    ...processPorts,
    clock: systemClock,
    wallMs: Date.now,
    random,
    disk,
    identity: await IdentityFile.open(data, disk.identity.disk),
    directoryCheck: await DirectoryCheck.of(data),
    freeDiskBytes: () => freeBytes(data),
    heap,
    transport,
    createApi: (frontEnd) => createApi(frontEnd, { sockets, jwt, randomKey }),
  }
}
