import type { Registry } from '@prometheus-io/client'
import type { EndReason, NameChange } from '../../machine/names/name-change.js'
import { addDurations, Durations } from './durations.js'
import { addMetric } from './metric.js'

const SECOND = 1_000
const WAIT_BOUNDS_MS = [
  1,
  5,
  10,
  50,
  100,
  500,
  SECOND,
  5 * SECOND,
  10 * SECOND,
  30 * SECOND,
  60 * SECOND,
  300 * SECOND,
]
const HOLD_BOUNDS_MS = [...WAIT_BOUNDS_MS, 1_800 * SECOND, 7_200 * SECOND, 86_400 * SECOND]

class LockFigures {
  readonly waits = new Durations(WAIT_BOUNDS_MS)
  readonly holds = new Durations(HOLD_BOUNDS_MS)
  queued = 0
  /**
   * The counters that alerts use start at 0, because Prometheus does not count a series' first value as an
   * increase.
   */
  readonly ended = {
    held: new Map<EndReason, number>([
      ['released', 0],
      ['expired', 0],
      ['forced', 0],
    ]),
    waiting: new Map<EndReason, number>([['timeout', 0]]),
  }
}

/**
 * The usage metrics of locks, semaphores, elections and `once`. Every node applies the same log and reports
 * the whole cluster, so queries must not sum over nodes.
 */
export class LockMetrics {
  /** The figures by prefix, longest first. The last prefix is '', which matches every name. */
  readonly #byPrefix: readonly (readonly [prefix: string, figures: LockFigures])[]

  /** Names with one of the `prefixes` get separate figures. */
  constructor(registry: Registry, prefixes: readonly string[]) {
    const descending = [...new Set(['', ...prefixes])].sort((a, b) => b.length - a.length)
    this.#byPrefix = descending.map((prefix) => [prefix, new LockFigures()])
    addDurations(registry, {
      name: 'lockkeeper_lock_wait_seconds',
      help: 'Time from the request for a lock until it was granted.',
      read: () => this.#byPrefix.map(([prefix, { waits }]) => [{ prefix }, waits]),
    })
    addDurations(registry, {
      name: 'lockkeeper_lock_hold_seconds',
      help: 'Time for which a lock was held.',
      read: () => this.#byPrefix.map(([prefix, { holds }]) => [{ prefix }, holds]),
    })
    addMetric(registry, {
      name: 'lockkeeper_lock_queued_total',
      help: 'Requests for a lock that had to wait.',
      labelNames: ['prefix'],
      read: () => this.#byPrefix.map(([prefix, { queued }]) => [{ prefix }, queued]),
    })
    addMetric(registry, {
      name: 'lockkeeper_lock_ended_total',
      help: 'Locks that are no longer held, and requests that no longer wait, by reason.',
      labelNames: ['prefix', 'state', 'reason'],
      read: () =>
        this.#byPrefix.flatMap(([prefix, { ended }]) =>
          Object.entries(ended).flatMap(([state, counts]) =>
            [...counts].map(([reason, count]) => [{ prefix, state, reason }, count] as const),
          ),
        ),
    })
  }

  onChanges(changes: readonly NameChange[]): void {
    for (const { kind, name, claim, reason, tookMs } of changes) {
      if (kind === 'updated' || claim.mode.kind === 'member') continue
      const figures = this.#figuresOf(name)
      if (kind === 'queued') figures.queued++
      else if (kind === 'granted') figures.waits.add(tookMs)
      else {
        const wasHeld = claim.token !== undefined
        if (wasHeld) figures.holds.add(tookMs)
        const ended = wasHeld ? figures.ended.held : figures.ended.waiting
        ended.set(reason, (ended.get(reason) ?? 0) + 1)
      }
    }
  }

  #figuresOf(name: string): LockFigures {
    for (const [prefix, figures] of this.#byPrefix) if (name.startsWith(prefix)) return figures
    throw new Error('every name has the prefix ""')
  }
}
