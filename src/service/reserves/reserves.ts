import type { Logger } from 'pino'
import { type NodeId, quorumValue } from '../../../raft/index.js'
import type { Clock, Timer } from '../../platform/clock.js'
import {
  areResultsSubstantial,
  largeSessionThreshold,
  MARGIN_BYTES_MAX,
  resultThreshold,
  roomForSchedules,
} from '../../protocol/heap-stages.js'
import type { LowItem, Resource, Transport } from '../../replica/ports/transport.js'
import type { Replica } from '../../replica/replica.js'

export interface Gauge {
  readonly resource: Resource
  readonly measure: () => number | Promise<number>
  readonly reserveBytes: number
  /**
   * A leader with fewer free bytes than this transfers its leadership. The value must be too low for clients
   * to reach by growing the state, or leadership would keep moving between equally full nodes.
   */
  readonly leaderBytesMin: number
  /**
   * The time between two measurements when the free space is near the reserve. Clients must not be able to
   * use up the reserve within it.
   */
  readonly everyMs: number
}

export interface ReservesParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status' | 'transferLeadership' | 'machine'>
  readonly transport: Pick<Transport, 'send' | 'connected'>
  readonly clock: Clock
  readonly gauges: readonly Gauge[]
  readonly logger: Pick<Logger, 'warn' | 'info'>
}

export interface Reading {
  readonly resource: Resource
  readonly freeBytes: number
  readonly reserveBytes: number
}

const BYTES_PER_MIB = 1024 * 1024
/**
 * A report of a shortage stays valid for this long. A low node repeats it with every measurement, but some
 * reports may be lost or late.
 */
const REPORT_VALID_MS = 3_000
/** Transfers are tried only this often, because each blocks proposals and may fail. */
const TRANSFER_EVERY_MS = 30_000
/** The assumed worst-case growth: ten times as fast as clients can add to the state. */
const GROWTH_BYTES_PER_MS_MAX = 500_000
const SLEEP_MS_MAX = 1_000
/**
 * While stored results take much of the heap, memory is measured this often, because they could exhaust it
 * between two ordinary measurements.
 */
const RESULTS_EVERY_MS = 20

interface ShortageText {
  readonly shortage: string
  readonly remedy: string
}

const RESULTS: ShortageText = {
  shortage: 'low memory for stored results',
  remedy:
    'wait until results expire, store them for a shorter time, or start the nodes with a larger heap (--max-old-space-size)',
}

const RESOURCES: Readonly<Record<Resource, ShortageText>> = {
  disk: {
    shortage: 'low disk space',
    remedy: 'remove other files from the disk, or enlarge it',
  },
  memory: {
    shortage: 'low memory',
    remedy:
      'release locks and close sessions that are not needed, or start the nodes with a larger heap (--max-old-space-size)',
  },
}

interface ShortageReport {
  readonly item: LowItem
  readonly receivedMs: number
}

/**
 * Protects the reserves of disk space (fault 29) and memory. A node that is below its reserve tells its
 * peers. Requests that grow the state are refused while no available majority has room, which leaves the
 * reserve for releases and renewals. A leader whose disk is nearly full transfers its leadership to a node
 * that has room.
 *
 * As memory runs low, stored results stop growing first, then large sessions, and only then everything else.
 */
export class Reserves {
  readonly #parts: ReservesParts
  /** The last report of each node, including this one, that is low or nearly low on the resource. */
  readonly #low = { disk: new Map<NodeId, ShortageReport>(), memory: new Map<NodeId, ShortageReport>() }
  readonly #readings = new Map<Resource, Reading>()
  readonly #timers = new Map<Gauge, Timer>()
  #nextTransferMs = Number.NEGATIVE_INFINITY
  /** The shortages that this node has logged, and that have not ended yet. */
  readonly #warned = new Set<ShortageText>()
  #stopped = false

  constructor(parts: ReservesParts) {
    this.#parts = parts
  }

  /** Resolves after the first measurement of every gauge. */
  async start(): Promise<void> {
    await Promise.all(this.#parts.gauges.map((gauge) => this.#measure(gauge)))
  }

  stop(): void {
    this.#stopped = true
    for (const timer of this.#timers.values()) timer.cancel()
  }

  onReceived(from: NodeId, item: LowItem): void {
    this.#low[item.resource].set(from, { item, receivedMs: this.#parts.clock.nowMs() })
  }

  get readings(): readonly Reading[] {
    return [...this.#readings.values()]
  }

  /**
   * Why requests that grow the state are refused, and what to do, or undefined if they are accepted. The text
   * fits after "because of".
   */
  get shortage(): string | undefined {
    if (this.#low.disk.size === 0 && this.#low.memory.size === 0) return undefined
    const [disk, memory] = [this.#lowNodes('disk'), this.#lowNodes('memory')]
    if (this.#hasMajorityWithout((id) => disk.has(id) || memory.has(id))) return undefined
    const shortages = [describe(RESOURCES.disk, disk), describe(RESOURCES.memory, memory)].filter(
      (text) => text !== '',
    )
    return shortages.join('; and ')
  }

  /**
   * Describes the shortage if too many nodes are close to their memory reserve. This begins earlier than
   * `shortage`.
   */
  get nearShortage(): string | undefined {
    if (this.#low.memory.size === 0) return undefined
    const low = this.#lowNodes('memory', isNearReserve)
    return this.#hasMajorityWithout((id) => low.has(id)) ? undefined : describe(RESOURCES.memory, low)
  }

  /**
   * Describes the shortage if stored results fill the heap of too many nodes. That begins earlier than
   * `nearShortage`.
   */
  get resultShortage(): string | undefined {
    if (this.#low.memory.size === 0) return undefined
    const low = this.#lowNodes('memory', (item) => this.#isFullOfResults(item))
    return this.#hasMajorityWithout((id) => low.has(id)) ? undefined : describe(RESULTS, low)
  }

  /**
   * Why this node accepts no new schedule, or undefined. Schedules have their own limit, because they are
   * kept for at least a month and could crowd out locks.
   */
  get scheduleShortage(): string | undefined {
    const { self, replica } = this.#parts
    const { schedules, resultQuota } = replica.machine
    const memory = this.#readings.get('memory')
    if (memory === undefined || schedules.size < roomForSchedules(memory.reserveBytes, resultQuota.heldBytes))
      return undefined
    return `low memory for schedules on node ${self}, which has ${schedules.size}: retire some with "lockkeeper schedules forget", use once for jobs that do not recur, or start the nodes with a larger heap (--max-old-space-size)`
  }

  /**
   * Describes the shortage if this node's free memory is below half of its reserve, whatever the other nodes
   * have.
   */
  get criticalShortage(): string | undefined {
    const { self } = this.#parts
    const report = this.#low.memory.get(self)
    if (report === undefined || report.item.freeBytes >= report.item.reserveBytes / 2) return undefined
    return describe(RESOURCES.memory, new Map([[self, report]]))
  }

  /**
   * True if a majority is available without the low nodes. Also true if no majority is available at all, so
   * that clients are told about that instead of a shortage.
   */
  #hasMajorityWithout(isLow: (id: NodeId) => boolean): boolean {
    const { self, replica, transport } = this.#parts
    const { config } = replica.status
    const connected = transport.connected()
    const isMajority = (includes: (id: NodeId) => boolean): boolean =>
      config.voters.length > 0 && quorumValue(config, (id) => (includes(id) ? 1 : 0)) === 1
    const isAvailable = (id: NodeId): boolean => id === self || connected.has(id)
    return !isMajority(isAvailable) || isMajority((id) => isAvailable(id) && !isLow(id))
  }

  #lowNodes(
    resource: Resource,
    isLow: (reading: Reading) => boolean = isBelowReserve,
  ): ReadonlyMap<NodeId, ShortageReport> {
    return new Map([...this.#reports(resource)].filter(([, { item }]) => isLow(item)))
  }

  #isFullOfResults(reading: Reading): boolean {
    return reading.freeBytes < resultThreshold(reading.reserveBytes) && this.#hasManyResults(reading)
  }

  #hasManyResults({ resource, reserveBytes }: Omit<Reading, 'freeBytes'>): boolean {
    return (
      resource === 'memory' &&
      areResultsSubstantial(this.#parts.replica.machine.resultQuota.heldBytes, reserveBytes)
    )
  }

  #reports(resource: Resource): ReadonlyMap<NodeId, ShortageReport> {
    const low = this.#low[resource]
    const since = this.#parts.clock.nowMs() - REPORT_VALID_MS
    for (const [id, { receivedMs }] of low) if (receivedMs < since) low.delete(id)
    return low
  }

  async #measure(gauge: Gauge): Promise<void> {
    const { clock, logger } = this.#parts
    try {
      const freeBytes = await gauge.measure()
      if (!this.#stopped) this.#measured(gauge, freeBytes)
    } catch (error) {
      logger.warn({ err: error, resource: gauge.resource }, 'the free space of a resource is unknown')
    }
    if (!this.#stopped)
      this.#timers.set(
        gauge,
        clock.after(this.#sleepMs(gauge), () => void this.#measure(gauge)),
      )
  }

  /**
   * Returns the time until the next measurement. It is longer if clients would need longer to reach the
   * reserve.
   */
  #sleepMs(gauge: Gauge): number {
    const { resource, reserveBytes, everyMs } = gauge
    const spareBytes = (this.#readings.get(resource)?.freeBytes ?? 0) - reserveBytes - 2 * MARGIN_BYTES_MAX
    const mayFillSoon = this.#hasManyResults(gauge) && !this.#warned.has(RESULTS)
    const leastMs = mayFillSoon ? RESULTS_EVERY_MS : everyMs
    return Math.max(leastMs, Math.min(SLEEP_MS_MAX, Math.floor(spareBytes / GROWTH_BYTES_PER_MS_MAX)))
  }

  #measured({ resource, reserveBytes, leaderBytesMin }: Gauge, freeBytes: number): void {
    const { self, replica, transport } = this.#parts
    const reading = { resource, freeBytes, reserveBytes }
    this.#readings.set(resource, reading)
    const isLow = resource === 'memory' ? isNearReserve(reading) : isBelowReserve(reading)
    const isFullOfResults = this.#isFullOfResults(reading)
    if (resource === 'memory') this.#logChange(RESULTS, isFullOfResults, reading)
    this.#logChange(RESOURCES[resource], isLow, reading)
    const item: LowItem = { kind: 'low', resource, freeBytes, reserveBytes }
    const wasReported = this.#low[resource].delete(self)
    if (isLow || isFullOfResults) this.onReceived(self, item)
    // The first reading after a shortage is sent too, or peers would refuse requests until the last report
    // expires.
    else if (!wasReported) return
    for (const peer of transport.connected()) transport.send(peer, item)
    if (freeBytes < leaderBytesMin && replica.status.role === 'leader') this.#transferLeadership()
  }

  #logChange(text: ShortageText, isShort: boolean, reading: Reading): void {
    const { logger } = this.#parts
    if (isShort && !this.#warned.has(text)) {
      this.#warned.add(text)
      logger.warn(reading, `${text.shortage}: ${text.remedy}`)
    }
    if (!isShort && this.#warned.delete(text)) logger.info(reading, `no more ${text.shortage}`)
  }

  #transferLeadership(): void {
    const { replica, clock } = this.#parts
    if (clock.nowMs() < this.#nextTransferMs) return
    this.#nextTransferMs = clock.nowMs() + TRANSFER_EVERY_MS
    const low = this.#lowNodes('disk')
    void replica.transferLeadership((peer) => !low.has(peer))
  }
}

function isBelowReserve({ freeBytes, reserveBytes }: Reading): boolean {
  return freeBytes < reserveBytes
}

function isNearReserve({ freeBytes, reserveBytes }: Reading): boolean {
  return freeBytes < largeSessionThreshold(reserveBytes)
}

function describe({ shortage, remedy }: ShortageText, low: ReadonlyMap<NodeId, ShortageReport>): string {
  if (low.size === 0) return ''
  const nodes = [...low].map(([id, { item }]) => {
    return `node ${id} (${mib(item.freeBytes)} MiB free, its reserve is ${mib(item.reserveBytes)} MiB)`
  })
  return `${shortage} on ${nodes.join(', ')}: ${remedy}`
}

function mib(bytes: number): number {
  return Math.floor(bytes / BYTES_PER_MIB)
}
