import type { Registry } from '@prometheus-io/client'
import type { NodeId } from '../../../raft/index.js'
import { countVoters } from '../../cluster/membership/missing-voters.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import type { Replica } from '../../replica/replica.js'
import type { Reserves } from '../../service/reserves/reserves.js'
import { addMetric, type MetricSpec } from './metric.js'

export interface ObservedParts {
  readonly self: NodeId
  readonly clusterId: string
  readonly version: string
  readonly replica: Pick<
    Replica,
    'machine' | 'status' | 'appliedIndex' | 'lag' | 'clusterNow' | 'writingForMs' | 'clockLagMs'
  >
  readonly reserves: Pick<Reserves, 'readings' | 'shortage' | 'resultShortage'>
  readonly connected: () => ReadonlySet<NodeId>
  readonly roundTripsMs: () => ReadonlyMap<NodeId, number>
  readonly isFencedOff: () => boolean
  readonly meetsOtherCluster: () => boolean
  /** Returns how many requests and watches this node has refused because of users' quotas. */
  readonly quotaRefusals: () => Readonly<Record<'requests' | 'watches', number>>
  /** Counts the open watches of this node, and the renewals that have come late so far. */
  readonly clients: () => Readonly<Record<'watches' | 'lateRenewals', number>>
}

export function addNodeState(registry: Registry, parts: ObservedParts): void {
  for (const metric of [
    ...stateMetrics(parts),
    ...raftMetrics(parts),
    lagMetric(parts),
    votersMetric(parts),
    ...reserveMetrics(parts),
    quotaMetric(parts),
    ...clientMetrics(parts),
  ])
    addMetric(registry, metric)
  const { self, clusterId, version } = parts
  registry.setDefaultLabels({ cluster: clusterId, node: numberOf(self) })
  addMetric(registry, {
    name: 'lockkeeper_info',
    help: 'Always 1, with the version of the node.',
    labelNames: ['version'],
    read: () => [[{ version }, 1]],
  })
}

/**
 * Only the per-node quotas are counted here. The state machine enforces the others, and refuses with `LIMIT`.
 */
function quotaMetric({ quotaRefusals }: ObservedParts): MetricSpec {
  return {
    name: 'lockkeeper_quota_refusals_total',
    help: 'Requests and watches that this node has refused because of the quota of a user.',
    labelNames: ['resource'],
    read: () => Object.entries(quotaRefusals()).map(([resource, count]) => [{ resource }, count] as const),
  }
}

function clientMetrics({ clients }: ObservedParts): readonly MetricSpec[] {
  return [
    { name: 'lockkeeper_watches', help: 'Open watches at this node.', read: () => clients().watches },
    {
      name: 'lockkeeper_late_renewals_total',
      help: 'Renewals that this node has received when less than a third of the TTL was left.',
      read: () => clients().lateRenewals,
    },
  ]
}

/** These metrics describe the replicated state, so every node reports the whole cluster. */
function stateMetrics({ replica }: ObservedParts): readonly MetricSpec[] {
  return [
    {
      name: 'lockkeeper_sessions',
      help: 'Open sessions.',
      read: () => replica.machine.sessions.openCount,
    },
    {
      name: 'lockkeeper_stored_results',
      help: 'Stored results of work that is done once.',
      read: () => replica.machine.resultQuota.count,
    },
    {
      name: 'lockkeeper_stored_results_bytes',
      help: 'How much of their quota the stored results and their reservations use.',
      read: () => replica.machine.resultQuota.usedBytes,
    },
    {
      name: 'lockkeeper_stored_results_quota_bytes',
      help: 'The quota of stored results. When it is used up, work that is done once is refused.',
      read: () => replica.machine.resultQuota.quotaBytes,
    },
    {
      name: 'lockkeeper_names',
      help: 'Names that are in use.',
      read: () => replica.machine.claims.queues.size,
    },
    {
      name: 'lockkeeper_waiting_requests',
      help: 'Requests for locks that wait.',
      read: () => replica.machine.claims.waits.count,
    },
    {
      name: 'lockkeeper_longest_wait_seconds',
      help: 'Time for which the oldest waiting request has waited, up to a second more.',
      read: () => {
        const now = replica.clusterNow()
        return (now - Math.min(now, replica.machine.claims.waits.oldestSince ?? now)) / 1_000
      },
    },
  ]
}

function raftMetrics({
  self,
  replica,
  connected,
  roundTripsMs,
  isFencedOff,
  meetsOtherCluster,
}: ObservedParts): readonly MetricSpec[] {
  return [
    {
      name: 'lockkeeper_has_leader',
      help: '1 if this node knows the leader.',
      read: () => replica.status.leader !== 0,
    },
    { name: 'lockkeeper_is_leader', help: '1 if this node leads.', read: () => replica.status.serving },
    { name: 'lockkeeper_term', help: 'Current term.', read: () => replica.status.term },
    {
      name: 'lockkeeper_commit_index',
      help: 'Newest committed log entry.',
      read: () => replica.status.commitIndex,
    },
    {
      name: 'lockkeeper_applied_index',
      help: 'Newest applied log entry.',
      read: () => replica.appliedIndex,
    },
    {
      name: 'lockkeeper_log_write_in_progress_seconds',
      help: 'Time for which the write to the log that is in progress has taken so far.',
      read: () => replica.writingForMs / 1_000,
    },
    {
      name: 'lockkeeper_clock_lag_seconds_total',
      help: 'Time that the cluster clock has not counted, because this node stalled while it led.',
      read: () => replica.clockLagMs / 1_000,
    },
    {
      name: 'lockkeeper_peer_connected',
      help: '1 for each other member that is connected to this node, and 0 for one that is not.',
      labelNames: ['peer'],
      read: () => {
        const { voters, learners } = replica.status.config
        const peers = [...voters, ...learners].filter((peer) => peer !== self)
        return peers.map((peer) => [{ peer: memberName(peer) }, connected().has(peer)] as const)
      },
    },
    {
      name: 'lockkeeper_peer_round_trip_seconds',
      help: 'How long a message takes to another member and back.',
      labelNames: ['peer'],
      read: () => [...roundTripsMs()].map(([peer, ms]) => [{ peer: memberName(peer) }, ms / 1_000] as const),
    },
    {
      name: 'lockkeeper_fenced_off',
      help: '1 while this node neither votes nor leads, because it may have lost data.',
      read: isFencedOff,
    },
    {
      name: 'lockkeeper_other_cluster',
      help: '1 if this node has met another cluster of its name within the last minute.',
      read: meetsOtherCluster,
    },
  ]
}

function votersMetric({ replica }: ObservedParts): MetricSpec {
  return {
    name: 'lockkeeper_missing_voters',
    help: 'Voters that the cluster lacks: their number is even, or a node that rejoins has no vote yet.',
    read: () => countVoters(replica.status.config.voters, replica.status.config.learners).missing,
  }
}

function lagMetric({ replica }: ObservedParts): MetricSpec {
  return {
    name: 'lockkeeper_entries_behind',
    help: 'Log entries that the leader has committed and this node has not applied; 0 while it is less than five seconds behind.',
    read: () => replica.lag.entries,
  }
}

function reserveMetrics({ reserves }: ObservedParts): readonly MetricSpec[] {
  return [
    {
      name: 'lockkeeper_free_bytes',
      help: 'Free disk space and memory.',
      labelNames: ['resource'],
      read: () => reserves.readings.map(({ resource, freeBytes }) => [{ resource }, freeBytes] as const),
    },
    {
      name: 'lockkeeper_reserve_bytes',
      help: 'With less than this free, the node has too little for new sessions and locks.',
      labelNames: ['resource'],
      read: () =>
        reserves.readings.map(({ resource, reserveBytes }) => [{ resource }, reserveBytes] as const),
    },
    {
      name: 'lockkeeper_refuses_new_locks',
      help: '1 while new sessions and locks are refused, because too many nodes have too little disk space or memory.',
      read: () => reserves.shortage !== undefined,
    },
    {
      name: 'lockkeeper_refuses_new_results',
      help: '1 while once starts no work for new keys, because stored results fill the heaps of too many nodes.',
      read: () => reserves.resultShortage !== undefined,
    },
  ]
}
