import { Operator } from '../../client/reading/operator.js'
import { systemClock } from '../../platform/clock.js'
import type { NodeConfig } from '../../platform/config/config.js'
import type { Logger } from '../../platform/log/logger.js'
import { pause } from '../../platform/pause.js'
import { othersOf, tlsOf } from './other-nodes.js'
import { findLeader } from './repair.js'

export interface FencedNode {
  readonly isFencedOff: () => boolean
  readonly othersLead: () => void
}

/** The time between checks, long enough for all peers that know of the lost disk to report it first. */
const INTERVAL_MS = 15_000

/**
 * Tells a fenced-off node when the other nodes have a leader, until `signal` is aborted. They elected it
 * without this node, so their disks hold everything that was committed. Without this check, the node would
 * stay fenced off forever if too few peers remember what it acknowledged.
 */
export async function watchFencedOff(
  config: NodeConfig,
  node: FencedNode,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    await pause(systemClock, INTERVAL_MS, signal)
    if (signal.aborted || !node.isFencedOff()) continue
    const others = await othersOf(config)
    if (others.length === 0) {
      logger.error({ reason: 'it knows no other node' }, 'this node is fenced off, and cannot rejoin')
      continue
    }
    using operator = new Operator(others, tlsOf(config))
    const seen = await findLeader(operator, logger)
    if (seen !== undefined && !signal.aborted) node.othersLead()
  }
}
