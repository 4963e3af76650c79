import { membersOf, type NodeId } from '../../../raft/index.js'
import { createConnector } from '../../client/connection/connector.js'
import type { Connector } from '../../client/ports.js'
import { systemClock } from '../../platform/clock.js'
import type { NodeConfig } from '../../platform/config/config.js'
import type { Logger } from '../../platform/log/logger.js'
import { numberOf } from '../../platform/member-id.js'
import { clientAddressForNodes } from '../../platform/net/address.js'
import { pause } from '../../platform/pause.js'
import type { Replica } from '../../replica/replica.js'
import type { OtherCluster } from '../membership/other-cluster.js'
import { tlsOf } from './other-nodes.js'

const INTERVAL_MS = 5_000
const REPLY_MS = 2_000
/**
 * A former member is reported only after this long, because a rejoining node may be briefly absent between
 * two incarnations.
 */
const REJOIN_MS = 30_000

const NOT_MEMBERS =
  'the configuration names nodes that are not members of this cluster: add them with "lockkeeper members add", or remove them from the file'
const TWO_CLUSTERS =
  'nodes in the configuration belong to another cluster of this name, which may grant the same locks: see "Two clusters have the same name" in docs/operate/disasters.md'

interface WatchedParts {
  readonly replica: Pick<Replica, 'status' | 'hasAppliedTerm'>
  readonly otherCluster: OtherCluster
}

/**
 * Logs the configured nodes that are not members, and those among them that belong to another cluster of this
 * name. It asks them directly, because peer connections go only to members. Runs until `signal` is aborted,
 * and never rejects.
 */
export async function watchListedNodes(
  config: NodeConfig,
  { replica, otherCluster }: WatchedParts,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const nonMembers = nonMembersOf(config.nodes.filter(({ id }) => id !== config.id))
  const logNonMembers = onChange((nodes) => logger.warn({ nodes }, NOT_MEMBERS))
  const logOtherCluster = onChange((nodes) => logger.error({ nodes }, TWO_CLUSTERS))
  const isOfOtherCluster = async (address: string): Promise<boolean> => {
    let connector: Connector | undefined
    try {
      connector = createConnector(tlsOf(config))
      const { clusterId, topology } = await connector.call(address, 'getStatus', {}, REPLY_MS)
      return otherCluster.onMet({ clusterId, foundingId: topology?.foundingId ?? 0 })
    } catch (err) {
      logger.debug({ address, err }, 'a node that is not a member could not be asked for its cluster')
      return false
    } finally {
      connector?.close()
    }
  }
  const findNonMembers = (): NodeConfig['nodes'] =>
    nonMembers(membersOf(replica.status.config), systemClock.nowMs())
  findNonMembers()
  for (;;) {
    await pause(systemClock, INTERVAL_MS, signal)
    if (signal.aborted) return
    if (replica.status.leader === 0 || !replica.hasAppliedTerm) continue
    const others = findNonMembers()
    logNonMembers(others)
    const verdicts = await Promise.all(others.map(clientAddressForNodes).map(isOfOtherCluster))
    logOtherCluster(others.filter((_, k) => verdicts[k]))
  }
}

export function nonMembersOf<Node extends { readonly id: number }>(
  listed: readonly Node[],
): (members: readonly NodeId[], nowMs: number) => Node[] {
  const seenAtMs = new Map<number, number>()
  return (members, nowMs) => {
    for (const member of members) seenAtMs.set(numberOf(member), nowMs)
    return listed.filter(({ id }) => nowMs - (seenAtMs.get(id) ?? Number.NEGATIVE_INFINITY) >= REJOIN_MS)
  }
}

function onChange(log: (ids: readonly number[]) => void): (nodes: NodeConfig['nodes']) => void {
  let logged = ''
  return (nodes) => {
    const ids = nodes.map(({ id }) => id)
    if (ids.length > 0 && ids.join() !== logged) log(ids)
    logged = ids.join()
  }
}
