import { memberName } from '../../platform/member-id.js'
import { hasLeader, isHealthy, type NodeRow, type Report, rivalsIn, rowsOf, UNREACHABLE } from './cluster.js'
import { formatCount } from './count.js'
import type { Condition } from './kinds.js'

export interface ClusterHealth extends Condition {
  readonly detail: string
  readonly nodes: readonly NodeHealth[]
}

export interface NodeHealth extends NodeRow {
  readonly isUp: boolean
}

const WORKING_ROLES = ['leader', 'follower', 'learner']

export function healthOf(reports: readonly Report[]): ClusterHealth {
  const rows = rowsOf(reports)
  const nodes = rows.map((row) => withHealth(row, rows, hasLeader(reports)))
  const replies = rows.flatMap(({ status }) => status ?? [])
  if (replies.length === 0) return { text: 'Unknown', tone: 'bad', detail: 'No node answers.', nodes }
  const down = nodes.filter(({ isUp }) => !isUp)
  const count = `${nodes.length - down.length} of ${formatCount(nodes.length, 'node')}`
  const up = `${count} ${nodes.length === 1 ? 'is' : 'are'} up.`
  if (rivalsIn(reports) !== undefined)
    return { text: 'Split', tone: 'bad', detail: 'Two clusters have this name.', nodes }
  if (!isHealthy(reports)) return { text: 'No leader', tone: 'bad', detail: up, nodes }
  const reasons = [
    ...down.map(({ id, role }) => `Node ${memberName(id!)}: ${role}.`),
    ...(replies.some(({ shortage }) => shortage !== '') ? ['New locks are refused.'] : []),
  ]
  const detail = [up, ...reasons, ...marginText(nodes)].join(' ')
  return reasons.length === 0
    ? { text: 'Healthy', tone: 'good', detail, nodes }
    : { text: 'Degraded', tone: 'warning', detail, nodes }
}

/**
 * An unreachable node counts as up if another node is connected to it, because a tunnel may reach only one
 * node.
 */
function withHealth(row: NodeRow, rows: readonly NodeRow[], isLed: boolean): NodeHealth {
  // A candidate counts as working only without a leader. If there is one, the candidate is cut off from it.
  const isWorking = WORKING_ROLES.includes(row.role) || (!isLed && row.role === 'candidate')
  if (row.role !== UNREACHABLE) return { ...row, isUp: isWorking }
  const members = rows.flatMap(({ status }) => status?.topology?.members ?? [])
  const isUp = members.some(({ id, connected }) => id === row.id && connected)
  return { ...row, isUp, role: isUp ? 'seen by peers' : UNREACHABLE }
}

/**
 * Says how many failures the cluster tolerates. Says nothing if a running node did not reply, because it may
 * not be a voter.
 */
function marginText(nodes: readonly NodeHealth[]): string[] {
  if (nodes.some(({ isUp, status }) => isUp && status === undefined)) return []
  const voters = nodes.filter(({ role }) => role !== 'learner' && role !== 'not a member')
  const spare = voters.filter(({ isUp }) => isUp).length - (Math.floor(voters.length / 2) + 1)
  return [spare > 0 ? `It tolerates ${formatCount(spare, 'failure')}.` : 'One failure can stop it.']
}
