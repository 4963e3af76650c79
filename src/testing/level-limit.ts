import type { Command } from '../machine/commands/command.js'
import type { Node } from '../server/node.js'

/**
 * Keeps the node from raising the feature level above `levelMax`, as a member with an older release would.
 */
export function limitLevel({ parts: { proposals, replica } }: Node, levelMax: number): void {
  const proposeOnce = proposals.proposeOnce.bind(proposals)
  const limited = (command: Command): Command[] => {
    if (command.op !== 'raiseFeatureLevel') return [command]
    const level = Math.min(command.level, levelMax)
    return level > replica.machine.level ? [{ ...command, level }] : []
  }
  proposals.proposeOnce = (commands) => {
    const allowed = commands.flatMap(limited)
    if (allowed.length > 0) proposeOnce(allowed)
  }
}
