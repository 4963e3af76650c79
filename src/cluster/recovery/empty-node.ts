import { createConnector } from '../../client/connection/connector.js'
import { LockkeeperError } from '../../client/errors.js'
import { systemClock } from '../../platform/clock.js'
import type { NodeConfig } from '../../platform/config/config.js'
import { remediesForEmpty } from '../../platform/empty-directory.js'
import type { Logger } from '../../platform/log/logger.js'
import { numberOf } from '../../platform/member-id.js'
import { clientAddressForNodes } from '../../platform/net/address.js'
import { pause, untilAborted } from '../../platform/pause.js'
import { CERTIFICATE_REVOKED } from '../../protocol/refusal.js'
import { dropStagedDisk, hasStagedDisk, mayFound, revokeFounding } from '../../storage/node-disk/index.js'
import type { EmptyLog } from '../membership/empty-log.js'
import { tlsOf } from './other-nodes.js'

const POLL_MS = 250
const ASK_AGAIN_MS = 5_000
const REPLY_MS = 2_000

const EMPTY_MEMBER =
  'this member has an empty data directory, and waits for its data from the others. If its volume is only missing, mount it'

interface ExistingCluster {
  /** The founding id, or 0 if the other node did not report it. */
  readonly foundingId: number
  readonly isMember: boolean
}

/**
 * Asks the other configured nodes, and resolves with the founded cluster of this name if one of them belongs
 * to it.
 */
export async function findCluster(config: NodeConfig): Promise<ExistingCluster | undefined> {
  const connector = createConnector(tlsOf(config), '')
  const ask = async (address: string): Promise<ExistingCluster | undefined> => {
    try {
      const { clusterId, topology } = await connector.call(address, 'getStatus', {}, REPLY_MS)
      const { foundingId = 0, members = [] } = topology ?? {}
      // Ignore a node without members: it is waiting too, and its founding id may be outdated.
      if (clusterId !== config.clusterId || foundingId === 0 || members.length === 0) return undefined
      return { foundingId, isMember: members.some(({ id }) => numberOf(id) === config.id) }
    } catch (error) {
      if (!(error instanceof LockkeeperError)) throw error
      // A revoked certificate proves that the cluster exists and has removed this node.
      return error.message.includes(CERTIFICATE_REVOKED) ? { foundingId: 0, isMember: false } : undefined
    }
  }
  try {
    const others = config.nodes.filter(({ id }) => id !== config.id).map(clientAddressForNodes)
    return (await Promise.all(others.map(ask))).find((found) => found !== undefined)
  } finally {
    connector.close()
  }
}

/**
 * Watches a node whose log is empty. Resolves when `signal` is aborted, or when the node must restart because
 * `lockkeeper init` or `lockkeeper restore` has prepared its directory.
 */
export async function watchEmptyNode(
  config: NodeConfig,
  emptyLog: EmptyLog,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  void reportWaiting(config, emptyLog, logger, signal)
  while (emptyLog.isEmpty) {
    if (await hasStagedDisk(config.data)) return
    if (emptyLog.isWaiting && (await mayFound(config))) return
    await pause(systemClock, POLL_MS, signal)
    if (signal.aborted) return
  }
  await revokeFounding(config.data)
  await dropStagedDisk(config.data)
  await untilAborted(signal)
}

/**
 * Logs why this node waits. It asks the other nodes whether a cluster exists, because they do not connect to
 * a non-member. Never rejects.
 */
async function reportWaiting(
  config: NodeConfig,
  emptyLog: EmptyLog,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  for (let isFirst = true; emptyLog.isWaiting && !signal.aborted; isFirst = false) {
    const found = await findCluster(config).catch((err: unknown) => {
      logger.debug({ err }, 'the other nodes could not be asked for their cluster')
      return undefined
    })
    if (found !== undefined) emptyLog.onClusterFound(found.foundingId)
    const { isWaiting, clusterExists } = emptyLog
    if (isWaiting && !signal.aborted && (isFirst || clusterExists))
      logger.warn({ data: config.data }, found?.isMember ? EMPTY_MEMBER : waitingProblem(clusterExists))
    if (clusterExists) return
    await pause(systemClock, ASK_AGAIN_MS, signal)
  }
}

export function waitingProblem(clusterExists: boolean): string {
  return `this node has an empty data directory, and waits. ${remediesForEmpty(clusterExists).join(' ')}`
}
