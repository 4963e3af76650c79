import type { GetStatusResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** What a node says of itself, in its status or in a welcome. */
export type NodeSelf = Pick<GetStatusResponse, 'clusterId' | 'nodeId' | 'topology'>

/**
 * True if two nodes belong to different clusters of the same name, which could both grant the same lock.
 * Either their founding ids differ, or both lead and one is its cluster's only member, which cannot just be a
 * deposed leader.
 */
export function areRivals(one: NodeSelf, other: NodeSelf): boolean {
  if (one.clusterId !== other.clusterId) return false
  const [first, second] = [one.topology?.foundingId, other.topology?.foundingId]
  if (first !== undefined && second !== undefined && first !== second) return true
  return one.nodeId !== other.nodeId && leads(one) && leads(other) && (isAlone(one) || isAlone(other))
}

export function isAlone({ nodeId, topology }: NodeSelf): boolean {
  return topology?.members.length === 1 && topology.members[0]?.id === nodeId
}

function leads({ nodeId, topology }: NodeSelf): boolean {
  return topology?.leaderId === nodeId
}
