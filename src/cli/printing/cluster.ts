import type { NodeInfo } from '../../client/index.js'
import { areRivals } from '../../client/reading/rivals.js'
import { numberOf } from '../../platform/member-id.js'

/** The reply of the node at an address, or why there is none. */
export type Report =
  | { readonly address: string; readonly status: NodeInfo }
  | { readonly address: string; readonly problem: string; readonly isRunning?: boolean }

type StatusReport = Extract<Report, { status: NodeInfo }>

/** A row of the status table: a member, another node that replied, or an unresponsive address. */
export interface NodeRow {
  readonly id: number | undefined
  readonly address: string
  readonly status: NodeInfo | undefined
  readonly role: string
}

export const FENCED_OFF = 'fenced off'
const OTHER_FOUNDING = 'other founding'
export const UNREACHABLE = 'unreachable'
/** The role shown for a node that refuses to report its status, such as one that awaits repair. */
export const NOT_SERVING = 'not serving'

export function statusJson(reports: readonly Report[]): object {
  const known = leaderOf(reports) ?? followerOf(reports)
  const nodes = rowsOf(reports).map(({ id, address, status, role }) => {
    const { topology, clusterId: __, nodeId: ___, ...figures } = status ?? {}
    const foundingId = topology?.foundingId
    return { id: id ?? null, address, reachable: status !== undefined, ...figures, foundingId, role }
  })
  return {
    cluster: known?.clusterId ?? null,
    leader: leaderOf(reports)?.nodeId ?? known?.topology?.leaderId ?? null,
    term: known?.term ?? null,
    nodes,
  }
}

/**
 * Returns the leader with the highest term, because a partitioned leader may not know that it was replaced
 * (thesis §6.4).
 */
export function leaderOf(reports: readonly Report[]): NodeInfo | undefined {
  const leaders = repliesIn(reports).filter(({ status }) => status.role === 'leader')
  return leaders.sort((one, other) => other.status.term - one.status.term)[0]?.status
}

/**
 * Returns the node with the highest term that is connected to the leader. It stands in for an unreachable
 * leader, as when a tunnel reaches only one node.
 */
export function followerOf(reports: readonly Report[]): NodeInfo | undefined {
  const follows = ({ topology }: NodeInfo): boolean =>
    topology?.members.some(({ id, connected }) => id === topology.leaderId && connected) ?? false
  return repliesIn(reports)
    .map(({ status }) => status)
    .filter(follows)
    .sort((one, other) => other.term - one.term)[0]
}

/** Whether the cluster can serve clients, as far as the replies tell. */
export function hasLeader(reports: readonly Report[]): boolean {
  return (leaderOf(reports) ?? followerOf(reports)) !== undefined
}

/**
 * True if a node names a leader that itself replied in another role, so an election happened between the
 * replies.
 */
export function spansElection(reports: readonly Report[]): boolean {
  const leaderId = leaderOf(reports) === undefined ? followerOf(reports)?.topology?.leaderId : undefined
  return repliesIn(reports).some(({ status }) => status.nodeId === leaderId)
}

/** Returns the replies of two nodes from different clusters with the same name, if any. */
export function rivalsIn(reports: readonly Report[]): readonly [StatusReport, StatusReport] | undefined {
  const replies = repliesIn(reports)
  for (const one of replies) {
    const other = replies.find(({ status }) => areRivals(one.status, status))
    if (other !== undefined) return [one, other]
  }
  return undefined
}

export function isHealthy(reports: readonly Report[]): boolean {
  return hasLeader(reports) && rivalsIn(reports) === undefined
}

/**
 * Returns a row for each member and each other node that replied, or for each address if none did. The
 * members are those known to the leader, or else to the node with the highest commit index.
 */
export function rowsOf(reports: readonly Report[]): NodeRow[] {
  const replies = repliesIn(reports)
  const leader = leaderOf(reports)
  const best = leader ?? replies.map(({ status }) => status).sort((a, b) => b.commitIndex - a.commitIndex)[0]
  const roleWithout = (address: string): string =>
    reports.some((report) => report.address === address && 'problem' in report && report.isRunning)
      ? NOT_SERVING
      : UNREACHABLE
  if (best === undefined)
    return reports.map(({ address }) => ({
      id: undefined,
      address,
      status: undefined,
      role: roleWithout(address),
    }))
  const members = best.topology?.members ?? []
  const replyOf = (id: number, address: string): StatusReport | undefined =>
    replies.find(({ status }) => status.nodeId === id) ??
    // Fall back to the address: a node that lost its disk does not know its member id yet.
    replies.find(
      (reply) =>
        reply.address === address &&
        numberOf(reply.status.nodeId) === numberOf(id) &&
        members.every((member) => member.id !== reply.status.nodeId),
    )
  const ofMembers = members.map(({ id, clientAddress: address }) => {
    const status = replyOf(id, address)?.status
    return {
      id,
      address,
      status,
      role: status === undefined ? roleWithout(address) : roleOf(status, leader, true),
    }
  })
  const shown = new Set(ofMembers.flatMap(({ status }) => (status === undefined ? [] : [identityOf(status)])))
  const distinct = new Map(replies.map((reply) => [identityOf(reply.status), reply]))
  const ofOthers = [...distinct.values()]
    .filter(({ status }) => !shown.has(identityOf(status)))
    .map(({ address, status }) => {
      return { id: status.nodeId, address, status, role: roleOf(status, leader, false) }
    })
  return [...ofMembers, ...ofOthers].sort((one, other) => one.id - other.id)
}

/**
 * Identifies a node independently of its address, because it may also reply through a tunnel or load
 * balancer.
 */
function identityOf({ clusterId, nodeId, topology }: NodeInfo): string {
  return `${clusterId}/${topology?.foundingId}/${nodeId}`
}

/** Returns the role that the node reports, unless the leader contradicts it, as for a removed node. */
function roleOf(status: NodeInfo, leader: NodeInfo | undefined, isMember: boolean): string {
  if (leader !== undefined && status.clusterId !== leader.clusterId) return `in cluster ${status.clusterId}`
  if (status.fenceReason !== '') return FENCED_OFF
  if (leader === undefined) return status.role
  if (areRivals(status, leader)) return OTHER_FOUNDING
  if (status.role === 'learner') return status.role
  if (!isMember) return 'not a member'
  return status.role === 'leader' && status.nodeId !== leader.nodeId ? 'stale leader' : status.role
}

function repliesIn(reports: readonly Report[]): StatusReport[] {
  return reports.filter((report) => 'status' in report)
}
