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

/** Measures how much of a resource this node has free. */
export interface Gauge {
  readonly resource: Resource
  readonly measure: () => number | Promise<number>
  readonly reserveBytes: number
  /**
   * With less, a leader transfers its leadership. Clients must not be able to cause that by growing the state: the next leader has the same
   * state, so they could keep leadership moving.
   */
  readonly leaderBytesMin: number
  /** The time between two measurements near the reserve. It is shorter than the time in which clients could use up the reserve. */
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

/** The last measurement of a gauge. */
export interface Reading {
  readonly resource: Resource
  readonly freeBytes: number
  readonly reserveBytes: number
}

const BYTES_PER_MIB = 1024 * 1024
/** A node that is low reports it with every measurement. Some reports may be lost or late. */
const REPORT_VALID_MS = 3_000
/** While a leader transfers its leadership it accepts no proposals, and the transfer may fail. */
const TRANSFER_EVERY_MS = 30_000
/** This is ten times as fast as clients can add to the state. */
const GROWTH_BYTES_PER_MS_MAX = 500_000
const SLEEP_MS_MAX = 1_000
/** Large results can use up a margin between two ordinary measurements. */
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
 * Protects the reserves of disk space (fault 29) and memory. A node with less than its reserve reports that to the
 * others. All nodes refuse requests that add to the state while no majority is available without a node that is low. So
 * one such node stops nobody, and releases and renewals still have the reserve. A leader whose disk is nearly full
 * transfers its leadership if another node is not low.
 *
 * Memory is reported a little earlier, so that the sessions which use it up can be refused before all others are. While stored results
 * take much of it, it is reported earlier still, so that they stop growing before any lock is refused.
 */
export class Reserves {
  readonly #parts: ReservesParts
  /** The nodes that are low or nearly so, by their last report. Includes this node. */
  readonly #low = { disk: new Map<NodeId, ShortageReport>(), memory: new Map<NodeId, ShortageReport>() }
  readonly #readings = new Map<Resource, Reading>()
  readonly #timers = new Map<Gauge, Timer>()
  #nextTransferMs = Number.NEGATIVE_INFINITY
  /** The warnings that this node has logged and not taken back. */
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

  /** A peer has reported that it is low, or nearly so. */
  onReceived(from: NodeId, item: LowItem): void {
    this.#low[item.resource].set(from, { item, receivedMs: this.#parts.clock.nowMs() })
  }

  /** Returns the readings of this node. */
  get readings(): readonly Reading[] {
    return [...this.#readings.values()]
  }

  /** Why requests that add to the state are refused now, and what to do; undefined if they are accepted. Begins with a noun. */
  get shortage(): string | undefined {
    if (this.#low.disk.size === 0 && this.#low.memory.size === 0) return undefined
    const [disk, memory] = [this.#lowNodes('disk'), this.#lowNodes('memory')]
    if (this.#hasMajorityWithout((id) => disk.has(id) || memory.has(id))) return undefined
    const shortages = [describe(RESOURCES.disk, disk), describe(RESOURCES.memory, memory)].filter(
      (text) => text !== '',
    )
    return shortages.join('; and ')
  }

  /** Describes the shortage if memory comes near the reserve. That begins earlier than `shortage`. */
  get nearShortage(): string | undefined {
    if (this.#low.memory.size === 0) return undefined
    const low = this.#lowNodes('memory', isNearReserve)
    return this.#hasMajorityWithout((id) => low.has(id)) ? undefined : describe(RESOURCES.memory, low)
  }

  /** Describes the shortage if stored results fill the heap of too many nodes. That begins earlier than `nearShortage`. */
  get resultShortage(): string | undefined {
    if (this.#low.memory.size === 0) return undefined
    const low = this.#lowNodes('memory', (item) => this.#isFullOfResults(item))
    return this.#hasMajorityWithout((id) => low.has(id)) ? undefined : describe(RESULTS, low)
  }

  /** Why this node accepts no new schedule. A record outlasts its hosts by a month, so records must never take the room of locks. */
  get scheduleShortage(): string | undefined {
    const { self, replica } = this.#parts
    const { schedules, resultQuota } = replica.machine
    const memory = this.#readings.get('memory')
    if (memory === undefined || schedules.size < roomForSchedules(memory.reserveBytes, resultQuota.heldBytes))
      return undefined
    return `low memory for schedules on node ${self}, which has ${schedules.size}: retire some with "lockkeeper schedules forget", use once for jobs that do not recur, or start the nodes with a larger heap (--max-old-space-size)`
  }

  /** Describes the shortage if this node has less than half of its reserve of memory free, whatever the other nodes have. */
  get criticalShortage(): string | undefined {
    const { self } = this.#parts
    const report = this.#low.memory.get(self)
    if (report === undefined || report.item.freeBytes >= report.item.reserveBytes / 2) return undefined
    return describe(RESOURCES.memory, new Map([[self, report]]))
  }

  /** Also true if there is no majority at all: then the missing majority is the problem to report. */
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

  /** Far above its reserve, a gauge sleeps for as long as clients need at least to get there. */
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
    // The first reading with room is sent too, or the peers would refuse requests until the last report has expired.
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
