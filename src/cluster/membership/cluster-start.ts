import type { FoundCluster } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { ClockBehindError } from '../../platform/clock-behind-error.js'

export interface ClusterStartParts {
  /** Drawn at random: a whole number from 1 to 2^53 − 1. */
  readonly foundingId: number
  readonly wallMs: () => number
  /** This node must not lead the restored cluster until its clock is set. */
  readonly onClockBehind: (error: ClockBehindError) => void
}

/** The first command of a new or restored cluster, proposed by its leader: it gives the cluster its founding id. */
export class ClusterStart {
  readonly #parts: ClusterStartParts

  constructor(parts: ClusterStartParts) {
    this.#parts = parts
  }

  /** The command that the leader adds to the log, if any. */
  commandsFor({ founding }: ReadonlyMachine): FoundCluster[] {
    if (founding.id !== 0) return []
    const { foundingId, wallMs, onClockBehind } = this.#parts
    const { earliestMs } = founding
    const nowMs = wallMs()
    if (nowMs >= earliestMs) return [{ op: 'foundCluster', foundingId, wallMs: nowMs }]
    onClockBehind(new ClockBehindError(nowMs, earliestMs))
    return []
  }
}
