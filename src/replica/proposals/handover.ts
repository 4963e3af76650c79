import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'

/**
 * A command that `queuesAfterHandover` waits this long for another one with which it can share a batch. Node.js rounds it up to
 * 1 ms. In the test kit, a longer wait would not end by itself.
 */
export const SHARE_BATCH_MS = 0.1

/**
 * True if this acquire will only join the end of the queue of a lock that the last entry has handed over. It typically comes from
 * the previous holder, a moment before the release of the new one, which would have to wait for its write.
 */
export function queuesAfterHandover(command: Command, machine: ReadonlyMachine): boolean {
  if (command.op !== 'acquire' || command.waitMs === 0 || command.names.length !== 1) return false
  const queue = machine.claims.queues.get(command.names[0]!)
  if (queue === undefined || queue.waiting.count === 0 || queue.granted.last?.claim.since !== machine.at)
    return false
  const { reentrant, priority, steal, upgradeToken } = command.options
  return command.mode.kind !== 'member' && !reentrant && !steal && priority <= 0 && upgradeToken === 0
}
