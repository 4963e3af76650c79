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

/** Several election timeouts: if the other nodes can elect a leader without this one, they have one by then. */
const ELECTION_MS = 5_000
/** Before the leader is asked again. */
const RETRY_MS = 500

const NO_LEADER = 'the other nodes have no leader that this node could rejoin: see docs/operate/disasters.md'

/** Whether the node has lost acknowledged data: it must not vote as the same member. */
export function isIdentityLost(error: unknown): boolean {
  return error instanceof DamagedDiskError || error instanceof FencedOffError
}

/**
 * Repairs a node that has lost acknowledged data (`loss`), so that it can vote again. If the other nodes have a leader, this one
 * restarts with an empty disk as its next incarnation. If they have none, their disks may be damaged too: then this node restores
 * its disk from theirs, if that is possible, and continues as the same member. Retries until one of the two succeeds or `signal`
 * is aborted, and changes nothing before. Rejects as `beginNextIncarnation` and `PeerRecovery.attempt` do, and with `loss` if
 * no other node is known and the disk can't be restored.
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

/** The log of a node that is fenced off is intact, but not its own or outdated. Damaged identity facts are on no other disk. */
function canBeRestored(loss: unknown): boolean {
  return !(loss instanceof FencedOffError || loss instanceof DamagedIdentityError)
}

/** Rejects with the reason of the signal when it is aborted. */
function rejection(signal: AbortSignal): Promise<never> {
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true })
  })
  // It may reject when nothing waits for it any more.
  aborted.catch(() => undefined)
  return aborted
}

/** Undefined if none is found within `ELECTION_MS`. */
export async function findLeader(operator: Operator, logger: Logger): Promise<LeaderView | undefined> {
  try {
    return await operator.members(ELECTION_MS)
  } catch (error) {
    if (!(error instanceof LockkeeperError)) throw error
    logger.error({ reason: error.message }, NO_LEADER)
    return undefined
  }
}
