import type { CommandReply, StoredResultReply } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { REFUSAL_CODES, refuse } from '../commands/refusals.js'

/**
 * A placeholder that slots store instead of a result, which may be large. A repeated request looks the result
 * up again.
 */
const FOUND: StoredResultReply = Object.freeze({ kind: 'storedResult', token: 0, data: '' })

/**
 * The generic refusals that high-numbered slots store instead of the real ones, to save the memory of the
 * messages.
 */
const WITHOUT_REASON = new Map(
  REFUSAL_CODES.map((code) => [
    code,
    refuse(code, 'this request was refused before, and the reason is no longer stored'),
  ]),
)

export function toStored(reply: CommandReply, slot: number): CommandReply {
  if (reply.kind === 'storedResult') return FOUND
  return reply.kind === 'refused' && slot >= LIMITS.slotsWithMessagesMax
    ? WITHOUT_REASON.get(reply.code)!
    : reply
}
