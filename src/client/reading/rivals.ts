import type { GetStatusResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** What a node says of itself, in its status or in a welcome. */
export type NodeSelf = Pick<GetStatusResponse, 'clusterId' | 'nodeId' | 'topology'>

/**
 * Whether two nodes are of different clusters that have the same name, each of which may grant the same lock. They have
 * different founding ids, or one leads alone while the other leads too: a sole voter is never replaced without knowing it.
 */
export function areRivals(one: NodeSelf, other: NodeSelf): boolean {
  if (one.clusterId !== other.clusterId) return false
  const [first, second] = [one.topology?.foundingId, other.topology?.foundingId]
  if (first !== undefined && second !== undefined && first !== second) return true
  return one.nodeId !== other.nodeId && leads(one) && leads(other) && (isAlone(one) || isAlone(other))
}

/** Whether the node knows no member but itself. */
export function isAlone({ nodeId, topology }: NodeSelf): boolean {
  return topology?.members.length === 1 && topology.members[0]?.id === nodeId
}

function leads({ nodeId, topology }: NodeSelf): boolean {
  return topology?.leaderId === nodeId
}
