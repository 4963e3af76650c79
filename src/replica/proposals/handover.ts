import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'

/**
 * How long an acquire waits for another command to share its batch, if `queuesAfterHandover` is true. Node.js
 * rounds this up to 1 ms. The value is tiny so that the test kit's virtual clock passes it without
 * `advance()`.
 */
export const SHARE_BATCH_MS = 0.1

/**
 * True if this acquire will only join the queue of a lock that the last entry has handed over. It typically
 * comes from the previous holder, and sending it at once would make the new holder's release wait for a disk
 * write.
 */
export function queuesAfterHandover(command: Command, machine: ReadonlyMachine): boolean {
  if (command.op !== 'acquire' || command.waitMs === 0 || command.names.length !== 1) return false
  const queue = machine.claims.queues.get(command.names[0]!)
  if (queue === undefined || queue.waiting.count === 0 || queue.granted.last?.claim.since !== machine.at)
    return false
  const { reentrant, priority, steal, upgradeToken } = command.options
  return command.mode.kind !== 'member' && !reentrant && !steal && priority <= 0 && upgradeToken === 0
}
