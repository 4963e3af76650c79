import { createConnector } from '../../client/connector.js'
import { LockkeeperError } from '../../client/errors.js'
import type { Reads } from '../../client/ports.js'
import { systemClock } from '../../platform/clock.js'
import { listenAddresses, type NodeConfig } from '../../platform/config/config.js'
import { credentialsOf } from '../../platform/credentials.js'
import type { Logger } from '../../platform/log/logger.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { clientAddressForNodes } from '../../platform/net/address.js'
import { pause } from '../../platform/pause.js'
import { CERTIFICATE_REVOKED } from '../../protocol/refusal.js'
import { hasWrites } from '../../storage/node-disk/index.js'
import { type Hello, isMeantFor, PeerIdentity, PeerPort } from '../transport/index.js'
import { tlsOf } from './other-nodes.js'

const CONNECTIONS_MAX = 64
const ASK_AGAIN_MS = 500
const STEP_MS = 100

const LOOKING = 'this node has no data: it looks for a cluster of this name before it creates one'
const JOINING =
  'a cluster of this name exists, so this node creates none: if it was a member, it rejoins; if it is new, add it with "lockkeeper members add"'

/** A node of an existing cluster. */
interface FoundNode {
  readonly member: number
  /** For all that it shows, its cluster is the one that the configuration describes, and has yet to meet this node. */
  readonly isExpected: boolean
}

type Listed = Pick<NodeConfig, 'id' | 'clusterId' | 'nodes'>

/**
 * Whether a node that would create a cluster must wait for an existing one, as with --join. An empty disk does not tell a
 * first start from a lost disk; only other nodes can. So for up to `waitMs`, this listens for the members of a cluster, which
 * try to reach each other every second, and asks the nodes in the configuration. It writes nothing. Rejects with a
 * `ListenError` or a `CredentialsError`.
 */
export async function mustJoin(
  config: NodeConfig,
  waitMs: number,
  logger: Logger,
  signal: AbortSignal,
): Promise<boolean> {
  if (waitMs === 0 || (await hasWrites(config.data))) return false
  logger.info({ waitMs }, LOOKING)
  const found = await lookForCluster(config, waitMs, logger, signal)
  // The first members of a cluster are in no log entry: a node that starts after the others takes them from its configuration.
  if (found === undefined || found.isExpected) return false
  logger.warn({ peer: memberName(found.member) }, JOINING)
  return true
}

/** Undefined if the sender is a listed node that is as new as this one. */
export function foundByHello(hello: Hello, { id, clusterId, nodes }: Listed): FoundNode | undefined {
  if (!isMeantFor(hello, { clusterId, self: id })) return undefined
  const isListed = nodes.some((node) => node.id === numberOf(hello.from))
  if (isListed && hello.lastIndex === 0) return undefined
  const isAsFounded = isListed && hello.from === numberOf(hello.from) && hello.to === id
  return { member: hello.from, isExpected: isAsFounded && hello.knownDisk === 0 }
}

/** Undefined if the node is of another cluster, or has no data either. */
function foundByStatus(
  status: Reads['getStatus']['response'],
  { clusterId, nodes }: Listed,
): FoundNode | undefined {
  if (status.clusterId !== clusterId || status.commitIndex === 0) return undefined
  const members = status.topology?.members ?? []
  const areListed = members.every(({ id }) => nodes.some((node) => node.id === id))
  return { member: status.nodeId, isExpected: areListed && members.length === nodes.length }
}

async function lookForCluster(
  config: NodeConfig,
  waitMs: number,
  logger: Logger,
  signal: AbortSignal,
): Promise<FoundNode | undefined> {
  let found: FoundNode | undefined
  const over = new AbortController()
  const onSeen = (node: FoundNode | undefined): void => {
    found ??= node
    if (found !== undefined) over.abort()
  }
  const port = new PeerPort({
    connectionsMax: CONNECTIONS_MAX,
    identity: new PeerIdentity(credentialsOf(config, 'peer', logger), config.clusterId),
    clock: systemClock,
    logger,
    onHello: (socket, hello) => {
      socket.close('this node is starting')
      onSeen(foundByHello(hello, config))
    },
  })
  const connector = createConnector(tlsOf(config))
  const ask = async (node: NodeConfig['nodes'][number]): Promise<void> => {
    const address = clientAddressForNodes(node)
    while (!over.signal.aborted) {
      try {
        onSeen(foundByStatus(await connector.call(address, 'getStatus', {}, waitMs), config))
      } catch (error) {
        if (!(error instanceof LockkeeperError)) throw error
        // Only a cluster that exists can have removed this node.
        if (error.message.includes(CERTIFICATE_REVOKED)) onSeen({ member: node.id, isExpected: false })
      }
      await pause(systemClock, ASK_AGAIN_MS, over.signal)
    }
  }
  try {
    await port.listen(listenAddresses(config).peer)
    const waited = pauseWhileRunning(waitMs, AbortSignal.any([signal, over.signal]))
    const asking = config.nodes.filter(({ id }) => id !== config.id).map(ask)
    await Promise.race([waited, ...asking])
    return found
  } finally {
    over.abort()
    port.close()
    connector.close()
  }
}

/** Counts steps, so that a stall of this process, in which it hears nobody, does not end the wait. */
async function pauseWhileRunning(ms: number, signal: AbortSignal): Promise<void> {
  for (let leftMs = ms; leftMs > 0 && !signal.aborted; leftMs -= STEP_MS)
    await pause(systemClock, Math.min(leftMs, STEP_MS), signal)
}
