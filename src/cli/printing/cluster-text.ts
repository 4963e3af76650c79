import type { NodeInfo } from '../../client/index.js'
import { FEATURE_LEVEL } from '../../machine/cluster/feature-level.js'
import { remediesForEmpty } from '../../platform/empty-directory.js'
import { incarnationOf, memberName } from '../../platform/member-id.js'
import { isLoopback, parseAddress } from '../../platform/net/address.js'
import {
  areResultsSubstantial,
  heapForResults,
  heapOf,
  resultThreshold,
  roomForResults,
} from '../../protocol/heap-stages.js'
import { formatBytes } from './bytes.js'
import {
  FENCED_OFF,
  followerOf,
  leaderOf,
  NOT_SERVING,
  type NodeRow,
  type Report,
  rivalsIn,
  rowsOf,
  UNREACHABLE,
} from './cluster.js'
import { formatCount } from './count.js'
import { formatDuration } from './durations.js'
import { type Column, renderTable } from './table.js'

const DAY_MS = 24 * 60 * 60 * 1_000
const WARNING_DAYS = 30
/**
 * The warning begins when stored results use this share of their quota, like the alert
 * `LockkeeperResultQuota`.
 */
const WARNING_SHARE = 0.9
const SEE_LOGS =
  'The log of a node that does not serve says what it waits for: see docs/operate/disasters.md.'

export function statusText(reports: readonly Report[], moreWarnings: readonly string[] = []): string {
  const rows = rowsOf(reports)
  const warnings = [...warningsOf(reports, rows), ...moreWarnings, ...addressWarnings(reports, rows)]
  const hasPriorities = rows.some(({ status }) => status?.leaderPriority !== undefined)
  const columns = hasPriorities ? [...NODES, PRIORITY] : NODES
  return [summaryOf(reports, rows), ...warnings, '', renderTable(columns, rows)].join('\n')
}

/**
 * Warns of unresponsive addresses that belong to no member. Clients would notice such a mistake only when
 * their other nodes are down.
 */
function addressWarnings(reports: readonly Report[], rows: readonly NodeRow[]): string[] {
  if (rows.length === 1) return []
  return reports
    .filter((report) => 'problem' in report && !rows.some(({ address }) => address === report.address))
    .map(
      ({ address }) =>
        `${address} does not reply, and is not the address of a member: check the addresses that clients use.`,
    )
}

/** Returns warnings that apply even to a working cluster. */
export function warningsOf(reports: readonly Report[], rows: readonly NodeRow[]): string[] {
  const shortage = leaderOf(reports)?.shortage ?? ''
  return [
    ...(shortage === '' ? [] : [`New sessions and locks are refused because of ${shortage}.`]),
    ...resultsWarning(reports),
    ...resultHeapWarning(reports, rows),
    ...slowDiskWarning(rows),
    ...rows.flatMap(clockWarning),
    ...zoneDataWarning(rows),
    ...rows.flatMap(certificateWarning),
    ...levelWarnings(reports),
  ]
}

function resultsWarning(reports: readonly Report[]): string[] {
  const { usedBytes = 0, quotaBytes = 0 } = (leaderOf(reports) ?? followerOf(reports))?.results ?? {}
  if (usedBytes <= quotaBytes * WARNING_SHARE) return []
  return [
    `Stored results use ${formatBytes(usedBytes)} of their quota of ${formatBytes(quotaBytes)}. When it is full, no work of once starts.`,
    '  Raise it with "lockkeeper results --set-quota".',
  ]
}

/**
 * With fewer stored results than this, their average size is unreliable, so the heap estimate ignores the
 * overhead per result.
 */
const TYPICAL_RESULTS_MIN = 100

function resultHeapWarning(reports: readonly Report[], rows: readonly NodeRow[]): string[] {
  const results = (leaderOf(reports) ?? followerOf(reports))?.results
  const heaps = rows.flatMap(({ id, status }) =>
    (status?.reserves ?? [])
      .filter(({ resource }) => resource === 'memory')
      .map((reserve) => ({ ...reserve, id: id! })),
  )
  const [smallest] = heaps.sort((a, b) => a.reserveBytes - b.reserveBytes)
  if (results === undefined || smallest === undefined) return []
  const { count, usedBytes, quotaBytes } = results
  const heapPerByte =
    count >= TYPICAL_RESULTS_MIN ? heapForResults(count, usedBytes) / usedBytes : heapForResults(0, 1)
  const fittingBytes = roomForResults(smallest.reserveBytes) / heapPerByte
  const full = heaps.filter(
    ({ freeBytes, reserveBytes }) =>
      freeBytes < resultThreshold(reserveBytes) &&
      areResultsSubstantial(heapForResults(count, usedBytes), reserveBytes),
  )
  const heap = `the heap of node ${memberName(smallest.id)} (${formatBytes(heapOf(smallest.reserveBytes))})`
  const lines = [
    ...(full.length > heaps.length / 2
      ? ['Stored results fill the heap, so once starts no work for new keys.']
      : []),
    ...(fittingBytes < quotaBytes
      ? [
          `The quota of results is ${formatBytes(quotaBytes)}, but ${heap} has room for about ${formatBytes(Math.floor(fittingBytes))} of them.`,
        ]
      : []),
  ]
  return lines.length === 0 ? [] : [...lines, '  Size both as docs/operate/install.md says.']
}

function slowDiskWarning(rows: readonly NodeRow[]): string[] {
  const lines = rows.flatMap(({ id, status }) =>
    status?.slowWriteMs === undefined
      ? []
      : `The disk of node ${memberName(id!)} is slow: a write has taken ${(status.slowWriteMs / 1_000).toFixed(1)} s.`,
  )
  return lines.length === 0 ? [] : [...lines, '  See "A disk stalls" in docs/operate/troubleshooting.md.']
}

function clockWarning({ id, status }: NodeRow): string[] {
  const aheadMs = status?.clockAheadMs
  if (aheadMs === undefined) return []
  const error = `${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`
  return [
    `The clock of node ${memberName(id!)} is ${error} the cluster's. Correct it: schedules follow the median of the voters' clocks.`,
  ]
}

/** Warns of differing time zone data, because a leader change could then repeat or skip a scheduled run. */
function zoneDataWarning(rows: readonly NodeRow[]): string[] {
  const known = rows.flatMap(({ id, status }) =>
    status?.zoneData ? { id: id!, zoneData: status.zoneData } : [],
  )
  const newest = known
    .map(({ zoneData }) => zoneData)
    .sort()
    .at(-1)
  return known
    .filter(({ zoneData }) => zoneData !== newest)
    .map(
      ({ id, zoneData }) =>
        `Node ${memberName(id)} has the time zone data ${zoneData}, and another has ${newest}. Give all nodes one version of Node.js, so that they agree on the times of schedules.`,
    )
}

/**
 * Warns of disconnected members that hold the feature level back, because the leader must know every member's
 * version.
 */
function levelWarnings(reports: readonly Report[]): string[] {
  const { featureLevel = FEATURE_LEVEL, topology } = leaderOf(reports) ?? {}
  if (featureLevel >= FEATURE_LEVEL) return []
  return (topology?.members ?? [])
    .filter(({ connected }) => !connected)
    .map(
      ({ id }) =>
        `Features above level ${featureLevel} are off while node ${memberName(id)} is not connected: start it, or remove it.`,
    )
}

function certificateWarning({ id, address, status }: NodeRow): string[] {
  if (status === undefined) return []
  const node = memberName(id!)
  if (status.certificateExpiresMs === 0) {
    const parsed = parseAddress(address)
    return parsed === undefined || isLoopback(parsed)
      ? []
      : [`Node ${node} has no TLS: anyone who can connect to ${address} can read and change everything.`]
  }
  const days = Math.floor((status.certificateExpiresMs - Date.now()) / DAY_MS)
  if (days >= WARNING_DAYS) return []
  const when = days < 0 ? 'has expired' : `expires in ${formatCount(days, 'day')}`
  return [
    `The certificate of node ${node} ${when}.`,
    '  "lockkeeper certs show" says whether that is because of its authority.',
  ]
}

/** Returns a text that says whether the cluster works and, if not, what to do. */
export function summaryOf(
  reports: readonly Report[],
  rows: readonly NodeRow[],
  unreachableRemedy = 'Check --connect, that the nodes are running, and whether they use TLS (--tls).',
): string {
  const rivals = rivalsIn(reports)
  if (rivals !== undefined) return rivalsText(rivals)
  const leader = leaderOf(reports)
  const fenced = rows.filter(({ role }) => role === FENCED_OFF).map(fencedText)
  if (leader !== undefined) {
    const { clusterId, nodeId, term } = leader
    const rejoins = fenced.length > 0 ? ['It rejoins by itself within half a minute.'] : []
    return [
      `Cluster ${clusterId}: node ${memberName(nodeId)} is the leader (term ${term}).`,
      ...fenced,
      ...rejoins,
      ...notServingLines(reports, rows),
      ...(rows.some((row) => isWaiting(row) && row.role !== FENCED_OFF) ? [waitingText(rows)] : []),
    ].join('\n')
  }
  const follower = followerOf(reports)
  if (follower !== undefined) {
    const { clusterId, term, topology } = follower
    return `Cluster ${clusterId}: node ${memberName(topology!.leaderId)} is the leader (term ${term}), and can't be reached from here.`
  }
  const problems = reports.flatMap((report) => ('problem' in report ? [report] : []))
  if (problems.length === reports.length) {
    const list = problems.map(({ address, problem }) => `  ${address}: ${problem}`)
    const isRunning = problems.some((report) => report.isRunning)
    return [
      isRunning ? `No node serves. ${SEE_LOGS}` : `No node answered. ${unreachableRemedy}`,
      ...list,
    ].join('\n')
  }
  const outage = 'There is no leader: locks cannot be acquired or released.'
  return [outage, ...fenced, ...notServingLines(reports, rows), remedyFor(rows)].join('\n')
}

function rivalsText(rivals: NonNullable<ReturnType<typeof rivalsIn>>): string {
  const lines = rivals.map(({ address, status: { nodeId, topology, commitIndex } }) => {
    const members = (topology?.members ?? []).map(({ id }) => memberName(id)).join(', ')
    const founding = `founding id ${topology?.foundingId ?? 'unknown'}`
    return `  node ${memberName(nodeId)} at ${address}: ${founding}, members ${members}, committed ${commitIndex}`
  })
  return [
    `Two clusters have the name ${rivals[0].status.clusterId}: each may grant the same lock.`,
    ...lines,
    'Stop the nodes of the wrong one now: see "Two clusters have the same name" in docs/operate/disasters.md.',
  ].join('\n')
}

function notServingLines(reports: readonly Report[], rows: readonly NodeRow[]): string[] {
  const problems = reports.filter((report) => 'problem' in report)
  return rows
    .filter(({ role }) => role === NOT_SERVING)
    .map(({ id, address }) => {
      const problem = problems.find((report) => report.address === address)?.problem
      return `Node ${memberName(id!)} runs, but does not serve: ${problem}.`
    })
}

function fencedText({ id, status }: NodeRow): string {
  return `Node ${memberName(id!)} is fenced off, and cannot vote or lead: ${status?.fenceReason}.`
}

/**
 * Returns the remedy for a cluster without a leader. Fenced-off nodes can rejoin only once there is a leader.
 */
function remedyFor(rows: readonly NodeRow[]): string {
  if (rows.some(isWaiting) && rows.every(({ role }) => role !== FENCED_OFF)) return waitingText(rows)
  const fenced = rows.filter(({ role }) => role === FENCED_OFF).length
  const down = rows
    .filter(({ role }) => role === UNREACHABLE)
    .map(({ id, address }) => `node ${memberName(id!)} (${address})`)
  if (rows.some(({ role }) => role === NOT_SERVING))
    return down.length > 0 ? `Start ${down.join(' and ')}. ${SEE_LOGS}` : SEE_LOGS
  if (fenced === 0) return remedyForIntact(rows)
  if ((rows.length - fenced) * 2 <= rows.length)
    return (
      'Too few intact nodes are left for a majority. If the disks of the fenced-off nodes still exist, start these nodes with them. ' +
      'If not, stop all nodes and restore the newest backup: see "A majority is lost" in docs/operate/disasters.md.'
    )
  return down.length > 0
    ? `Start ${down.join(' and ')}. With a majority of intact nodes, the fenced-off nodes rejoin by themselves.`
    : 'The intact nodes are a majority: check that they can reach each other. The fenced-off nodes then rejoin by themselves.'
}

function isWaiting({ status }: NodeRow): boolean {
  return status?.commitIndex === 0 && status.topology?.members.length === 0
}

function waitingText(rows: readonly NodeRow[]): string {
  const names = rows.filter(isWaiting).map(({ id }) => memberName(id!))
  const subject =
    names.length === 1
      ? `Node ${names[0]} has an empty data directory, and waits.`
      : `Nodes ${names.join(', ')} have empty data directories, and wait.`
  const clusterExists = rows.some(
    ({ id = 0, status }) => status?.topology?.foundingId || status?.commitIndex || incarnationOf(id) > 0,
  )
  return [subject, ...remediesForEmpty(clusterExists)].join('\n  ')
}

function remedyForIntact(rows: readonly NodeRow[]): string {
  const members = rows.flatMap(({ status }) => status?.topology?.members ?? [])
  const voters = rows.filter(
    ({ id, role }) => role !== 'learner' && members.some((member) => member.id === id),
  )
  const running = voters.flatMap(({ status }) => status ?? [])
  if (running.length * 2 <= voters.length)
    return 'Start nodes until a majority is running, and check that they can reach each other.'
  return running.some(({ slowWriteMs }) => slowWriteMs !== undefined)
    ? 'A majority of the nodes is running, but the election waits for slow disks.'
    : 'A majority of the nodes is running: check that they can reach each other.'
}

const figure = (title: string, pick: (status: NodeInfo) => number | string): Column<NodeRow> => {
  return { title, align: 'right', cell: ({ status }) => (status ? String(pick(status)) : '-') }
}

const PRIORITY = figure('PRIORITY', ({ leaderPriority }) => leaderPriority ?? '-')

export const NODES: readonly Column<NodeRow>[] = [
  { title: 'NODE', align: 'right', cell: ({ id }) => (id === undefined ? '?' : memberName(id)) },
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'ROLE', cell: ({ role }) => role },
  figure('TERM', ({ term }) => term),
  figure('COMMITTED', ({ commitIndex }) => commitIndex),
  figure('APPLIED', ({ appliedIndex }) => appliedIndex),
  figure('SESSIONS', ({ sessionCount }) => sessionCount),
  figure('NAMES', ({ nameCount }) => nameCount),
  figure('DISK FREE', (status) => freeText(status, 'disk')),
  figure('HEAP FREE', (status) => freeText(status, 'memory')),
  { title: 'VERSION', cell: ({ status }) => status?.version ?? '-' },
]

/** Returns the free space above the reserve. At 0, the node accepts nothing new. */
function freeText({ reserves }: NodeInfo, resource: string): string {
  const reserve = reserves.find((each) => each.resource === resource)
  if (reserve === undefined) return '-'
  return formatBytes(Math.max(0, reserve.freeBytes - reserve.reserveBytes))
}
