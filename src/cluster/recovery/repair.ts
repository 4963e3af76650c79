import { LockkeeperError } from '../../client/errors.js'
import { type LeaderView, Operator } from '../../client/reading/operator.js'
import { systemClock } from '../../platform/clock.js'
import type { NodeConfig } from '../../platform/config/config.js'
import type { Logger } from '../../platform/log/logger.js'
import { pause } from '../../platform/pause.js'
import { DamagedDiskError, DamagedIdentityError } from '../../replica/ports/disk-errors.js'
import { FencedOffError } from '../membership/fencing.js'
import { PeerRecovery } from './from-peers/peer-recovery.js'
import { beginNextIncarnation } from './next-incarnation.js'
import { othersOf, tlsOf } from './other-nodes.js'

/** How long to look for a leader. It spans several election timeouts. */
const ELECTION_MS = 5_000
const RETRY_MS = 500

const NO_LEADER = 'the other nodes have no leader that this node could rejoin: see docs/operate/disasters.md'

/** True if the error means that the node has lost acknowledged data, and must not vote as the same member. */
export function isIdentityLost(error: unknown): boolean {
  return error instanceof DamagedDiskError || error instanceof FencedOffError
}

/**
 * Repairs a node that has lost acknowledged data, so that it can vote again. If the other nodes have a
 * leader, this node restarts with an empty disk as its next incarnation. Otherwise it tries to restore its
 * disk from theirs, and continues as the same member. It retries, changing nothing, until one of the two
 * succeeds or `signal` is aborted.
 *
 * Rejects with the errors of `beginNextIncarnation` and `PeerRecovery.attempt`, or with `loss` if no other
 * node is known and the disk can't be restored.
 */
export async function repair(
  config: NodeConfig,
  loss: unknown,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const others = await othersOf(config)
  using operator = new Operator(others, tlsOf(config))
  const recovery = canBeRestored(loss) ? new PeerRecovery(config, logger) : undefined
  const aborted = rejection(signal)
  try {
    if (others.length === 0 && !(await recovery?.attempt())) throw loss
    while (others.length > 0) {
      const seen = await Promise.race([findLeader(operator, logger), aborted])
      const isRepaired =
        seen === undefined ? await recovery?.attempt() : await beginNextIncarnation(config, seen, logger)
      if (isRepaired) return
      signal.throwIfAborted()
      if (seen !== undefined) await pause(systemClock, RETRY_MS, signal)
    }
  } finally {
    await recovery?.close()
  }
}

/**
 * Peers can't restore a fenced-off node, whose log is intact but wrong. Nor can they restore the identity
 * file, which only this disk has.
 */
function canBeRestored(loss: unknown): boolean {
  return !(loss instanceof FencedOffError || loss instanceof DamagedIdentityError)
}

function rejection(signal: AbortSignal): Promise<never> {
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true })
  })
  // Avoids an unhandled rejection if the signal is aborted after the repair has ended.
  aborted.catch(() => undefined)
  return aborted
}

/**
 * Resolves with the leader's view of the members, or with undefined if no leader is found within
 * `ELECTION_MS`.
 */
export async function findLeader(operator: Operator, logger: Logger): Promise<LeaderView | undefined> {
  try {
    return await operator.members(ELECTION_MS)
  } catch (error) {
    if (!(error instanceof LockkeeperError)) throw error
    logger.error({ reason: error.message }, NO_LEADER)
    return undefined
  }
}
