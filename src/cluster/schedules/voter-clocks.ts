import { NOBODY, type NodeId } from '../../../raft/index.js'
import type { Clock } from '../../platform/clock.js'
import type { Transport, WallClockItem } from '../../replica/ports/transport.js'
import type { Replica } from '../../replica/replica.js'

export interface VoterClocksParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status'>
  readonly transport: Pick<Transport, 'send' | 'connected'>
  readonly clock: Clock
  readonly wallMs: () => number
}

export interface ClockReading {
  readonly wallMs: number
  /** With an even number of clocks, the later of the two in the middle may be the right one. It is ahead by this much. */
  readonly doubtMs: number
}

/** Each node tells its leader the time this often. */
export const CLOCK_REPORT_MS = 1_000
/** A report counts for this long. */
const REPORT_KEPT_MS = 10_000

/**
 * The time of day as the voters have it. It is the median of their clocks, and of two the earlier, so one wrong clock starts no run early. A
 * report that was delayed makes a clock seem behind, and never ahead.
 */
export class VoterClocks {
  readonly #parts: VoterClocksParts
  readonly #reports = new Map<NodeId, { readonly wallMs: number; readonly receivedMs: number }>()

  constructor(parts: VoterClocksParts) {
    this.#parts = parts
  }

  report(): void {
    const { self, replica, transport, wallMs } = this.#parts
    const { leader } = replica.status
    if (leader !== NOBODY && leader !== self)
      transport.send(leader, { kind: 'wall_clock', wallMs: Math.max(0, Math.floor(wallMs())) })
  }

  onReceived(from: NodeId, { wallMs }: WallClockItem): void {
    this.#reports.set(from, { wallMs, receivedMs: this.#parts.clock.nowMs() })
  }

  /** Reports of an earlier term may be older than a change of a clock. */
  forget(): void {
    this.#reports.clear()
  }

  /**
   * Undefined until a majority has reported.
   * @param needsAll waits for every connected voter, because a wrong clock that is behind decides among two
   */
  read(needsAll: boolean): ClockReading | undefined {
    const { self, replica, transport, clock, wallMs } = this.#parts
    const { voters } = replica.status.config
    const nowMs = clock.nowMs()
    const times: number[] = []
    for (const id of voters) {
      const report = id === self ? { wallMs: wallMs(), receivedMs: nowMs } : this.#reports.get(id)
      if (report !== undefined && nowMs - report.receivedMs < REPORT_KEPT_MS)
        times.push(report.wallMs + nowMs - report.receivedMs)
      else if (needsAll && transport.connected().has(id)) return undefined
    }
    if (times.length <= voters.length / 2) return undefined
    const sorted = times.map((time) => Math.max(0, Math.floor(time))).sort((a, b) => a - b)
    const [earlierMs, laterMs] = [sorted[(sorted.length - 1) >> 1]!, sorted[sorted.length >> 1]!]
    return { wallMs: earlierMs, doubtMs: laterMs - earlierMs }
  }
}
