import type { SessionCredentials, Topology } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Route } from '../connection/route.js'
import type { ConnectSettings } from '../options.js'
import type { BackgroundRenewal, Ports } from '../ports.js'
import type { Lease } from '../renewal/lease.js'
import { SharedLosses } from '../renewal/shared-losses.js'
import { type TroubleReport, troubleReport } from '../reports/report.js'

const MAX_STALL_MS = 5 * 60_000

interface SessionToCover {
  readonly session: SessionCredentials
  readonly lease: Lease
  readonly isInUse: () => boolean
}

/** Hands a session to the background renewer, so that it survives a blocked event loop. */
export class StallCover {
  /** Undefined if there is no renewer thread. */
  readonly losses: SharedLosses | undefined
  readonly #route: Route
  readonly #renewal: BackgroundRenewal | undefined
  #topology: Topology

  constructor(
    ports: Ports,
    route: Route,
    { maxStallMs = MAX_STALL_MS, lostMarginMs, ttlMs }: ConnectSettings,
    { session, lease, isInUse }: SessionToCover,
    report: (report: TroubleReport) => void,
  ) {
    const { seeds: addresses, topology, cluster } = route
    this.#route = route
    this.#topology = topology
    if (ports.renewInBackground === undefined || maxStallMs === ttlMs) return
    const times = { ttlMs: lease.ttlMs, lostMarginMs, maxStallMs: Math.max(maxStallMs, ttlMs) }
    this.#renewal = ports.renewInBackground(
      { session, addresses, topology, cluster, memory: lease.memory, ...times },
      (problem) => report(troubleReport('noThread', [], noThreadText(problem))),
      isInUse,
    )
    this.losses = this.#renewal && new SharedLosses(lease.memory)
  }

  /** Sends the topology to the renewer thread if it has changed. */
  followRoute(): void {
    const { topology, cluster } = this.#route
    if (topology !== this.#topology) this.#renewal?.learn({ topology, cluster })
    this.#topology = topology
  }

  onClaim(): void {
    this.#renewal?.onClaim?.()
  }

  stop(): void {
    this.#renewal?.stop()
  }
}

function noThreadText(problem: string): string {
  const effect = 'so a step that blocks the event loop for about the TTL loses its locks'
  return `there is no thread for renewals (${problem}), ${effect}; allow worker threads, or set maxStallMs to the TTL`
}
