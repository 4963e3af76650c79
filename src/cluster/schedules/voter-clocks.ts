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
  /**
   * How much later the true time may be. With an even number of clocks, this is the gap between the middle
   * two.
   */
  readonly doubtMs: number
}

export const CLOCK_REPORT_MS = 1_000
const REPORT_KEPT_MS = 10_000

/**
 * The time of day according to the voters: the median of their clocks, so that one wrong clock starts no run
 * early. Of two middle clocks, the earlier counts. A delayed report makes a clock seem behind, never ahead.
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

  /** Drops all reports, because a clock may be changed before this node leads again. */
  forget(): void {
    this.#reports.clear()
  }

  /**
   * Returns undefined until a majority has reported.
   * @param needsAll also wait for every connected voter, because of two clocks the earlier counts, even if it
   * is wrong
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
