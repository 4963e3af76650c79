import { LIMITS } from '../commands/limits.js'
import { GRANTS_GONE } from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Claims } from './claims.js'

/**
 * Drops a large stored reply to `acquireAny` when the last of its claims has left. No quota counts stored
 * replies, so a session that holds nothing could otherwise keep half a GiB.
 */
export function forgetEndedGrants(sessions: Sessions, claims: Claims, left: Claim): void {
  const slot = sessions.get(left.session)!.slots.get(left.slot)
  if (slot?.seq !== left.seq || slot.reply.kind !== 'grantedAny') return
  const { grants } = slot.reply
  if (grants.length <= LIMITS.grantsRememberedMax) return
  // Check the last grant first, because it is the most likely to be still held.
  if (grants.every((_, k) => claims.withToken(grants.at(-1 - k)!.token) === undefined))
    sessions.setReply(slot, GRANTS_GONE)
}
