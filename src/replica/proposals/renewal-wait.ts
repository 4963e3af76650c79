/**
 * A renewal is in no hurry, and a write costs far more than its bytes. So the node that receives a renewal says how long it may wait,
 * and the leader keeps it for its next entry. The renewals of all nodes thus share their writes.
 */
import type { Command } from '../../machine/commands/command.js'
import { traitsOf } from '../command-traits/command-traits.js'
import type { Replica } from '../replica.js'

/** Clients suspect a node that leaves a renewal unanswered for a tenth of the TTL, or for 500 ms. */
export const RENEWAL_WAIT_MS_MAX = 200
const WAIT_SHARE_OF_TTL = 1 / 50
/** Clients renew when two thirds of the TTL are left, and become `unsure` at one third. */
const SHARE_LEFT_MIN = 1 / 2
/** A program that renews again within this many waits checks its session in a loop, which a wait would slow down. */
const WAITS_BETWEEN_MIN = 4

/** How long the reply to this command may take in order to share a write. It is 0 unless the command is a regular renewal. */
export function renewalWaitMs(command: Command, replica: Pick<Replica, 'machine' | 'clusterNow'>): number {
  const renewed = traitsOf(command).renewedSessions(command)
  if (renewed.length === 0) return 0
  const at = replica.clusterNow()
  let shortestMs = RENEWAL_WAIT_MS_MAX
  for (const { session: id, key } of renewed) {
    const session = replica.machine.sessions.get(id)
    if (session?.key !== key) return 0
    const { ttlMs, expiry } = session
    const waitMs = Math.min(RENEWAL_WAIT_MS_MAX, ttlMs * WAIT_SHARE_OF_TTL)
    const leftMs = expiry.at - at
    if (leftMs < ttlMs * SHARE_LEFT_MIN || ttlMs - leftMs < waitMs * WAITS_BETWEEN_MIN) return 0
    shortestMs = Math.min(shortestMs, waitMs)
  }
  return shortestMs
}
