import { Counter, Histogram, Registry } from '@prometheus-io/client'
import type { NodeId, Status } from '../../../raft/index.js'
import type { AppliedEntry } from '../../replica/applier.js'
import type { WrittenCheckpoint } from '../../replica/checkpointer.js'
import { addDurations, Durations } from './durations.js'
import { LockMetrics } from './lock-metrics.js'
import { addMetric } from './metric.js'
import { addNodeState, type ObservedParts } from './node-state.js'
import { addScheduleMetrics } from './schedule-metrics.js'
import { addStuckMetrics } from './stuck-metrics.js'
import { StuckNames } from './stuck-names.js'

/** The buckets go beyond a second, because P7 lets a session with a long TTL expire that late. */
const LATE_BUCKETS = [0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5]
const DISK_BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500]
const CHECKPOINT_BUCKETS = [0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60]

/** The metrics of one node, in a registry of its own. docs/operate/metrics.md lists them. */
export class NodeMetrics {
  readonly registry = new Registry()
  readonly #locks: LockMetrics
  readonly #stuck: StuckNames
  readonly #refusals = new Map<string, number>([
    ['DEADLOCK', 0],
    ['LIMIT', 0],
    ['PERMISSION_DENIED', 0],
  ])
  readonly #expiryLateness: Histogram
  readonly #leaderChanges: Counter
  readonly #logWrites = new Durations(DISK_BOUNDS_MS)
  readonly #checkpoints: Histogram
  #leader: NodeId = 0
  #commands = 0
  #releaseRequests = 0
  #snapshots = 0

  constructor(parts: ObservedParts, prefixes: readonly string[]) {
    const { registry } = this
    const registers = [registry]
    this.#locks = new LockMetrics(registry, prefixes)
    addMetric(registry, {
      name: 'lockkeeper_refusals_total',
      help: 'Requests that the state machine has refused, by code.',
      labelNames: ['code'],
      read: () => [...this.#refusals].map(([code, count]) => [{ code }, count]),
    })
    this.#expiryLateness = new Histogram({
      name: 'lockkeeper_session_expiry_lateness_seconds',
      help: 'Time from the end of the TTL of a session until the cluster ended it.',
      buckets: LATE_BUCKETS,
      registers,
    })
    this.#leaderChanges = new Counter({
      name: 'lockkeeper_leader_changes_total',
      help: 'New leaders that this node has seen.',
      registers,
    })
    addDurations(registry, {
      name: 'lockkeeper_log_write_seconds',
      help: 'Time until a write to the log was on disk.',
      read: () => [[{}, this.#logWrites]],
    })
    this.#checkpoints = new Histogram({
      name: 'lockkeeper_checkpoint_seconds',
      help: 'Time from the beginning of a checkpoint until it was on disk.',
      buckets: CHECKPOINT_BUCKETS,
      registers,
    })
    addMetric(registry, {
      name: 'lockkeeper_commands_total',
      help: 'Requests of clients that the state machine has performed or refused.',
      read: () => this.#commands,
    })
    addMetric(registry, {
      name: 'lockkeeper_release_requests_total',
      help: 'Holders that were asked to release a lock.',
      read: () => this.#releaseRequests,
    })
    addMetric(registry, {
      name: 'lockkeeper_snapshots_total',
      help: 'Snapshots of other nodes by which this node has caught up.',
      read: () => this.#snapshots,
    })
    this.#stuck = new StuckNames(parts.replica)
    addStuckMetrics(registry, parts.replica, this.#stuck)
    addScheduleMetrics(registry, parts.replica, prefixes)
    addNodeState(registry, parts)
  }

  /** Called instead of `onApplied` for an entry that an earlier process may already have counted. */
  onReplayed(): void {
    this.#stuck.reset()
  }

  onApplied(applied: AppliedEntry): void {
    const { batches, events, changes } = applied
    this.#stuck.onApplied(applied)
    this.#locks.onChanges(changes)
    for (const { replies } of batches) {
      this.#commands += replies.length
      for (const reply of replies) if (reply.kind === 'refused') this.#refused(reply.code)
    }
    for (const event of events) {
      if (event.kind === 'decided' && event.outcome.kind === 'refused') this.#refused(event.outcome.code)
      else if (event.kind === 'sessionEnded' && event.reason === 'expired')
        this.#expiryLateness.observe(event.lateMs / 1_000)
      else if (event.kind === 'noticed' && event.notice.kind === 'releaseRequested') this.#releaseRequests++
    }
  }

  #refused(code: string): void {
    this.#refusals.set(code, (this.#refusals.get(code) ?? 0) + 1)
  }

  onStatus({ leader }: Status): void {
    if (leader === 0) return
    // The first leader seen after a start is not a change, because it may have led all along.
    if (this.#leader !== 0 && leader !== this.#leader) this.#leaderChanges.inc()
    this.#leader = leader
  }

  onSnapshot(): void {
    this.#snapshots++
    this.#stuck.reset()
  }

  onLogWritten(ms: number): void {
    this.#logWrites.add(ms)
  }

  onCheckpoint({ ms }: WrittenCheckpoint): void {
    this.#checkpoints.observe(ms / 1_000)
  }
}
