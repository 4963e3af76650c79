import { earliestMsAfter } from '../../machine/cluster/founding.js'
import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { ClockBehindError } from '../../platform/clock-behind-error.js'

export interface ClusterStartParts {
  /** Drawn at random: a whole number from 1 to 2^53 − 1. */
  readonly foundingId: number
  readonly wallMs: () => number
  /** See `NodeConfig`. */
  readonly tokensFromClock?: boolean | undefined
  /** This node must not lead the cluster until its clock is set. */
  readonly onClockBehind: (error: ClockBehindError) => void
}

/** The first command of a new or restored cluster, proposed by its leader: it gives the cluster its founding id. */
export class ClusterStart {
  readonly #parts: ClusterStartParts

  constructor(parts: ClusterStartParts) {
    this.#parts = parts
  }

  /** The commands that the leader adds to the log, ahead of all requests. */
  commandsFor({ founding, claims }: ReadonlyMachine): Command[] {
    if (founding.id !== 0) return []
    const { foundingId, wallMs, onClockBehind } = this.#parts
    // A cluster that was migrated from format 0 has no founding id either, and goes on counting.
    const isNew = !founding.isAwaited && claims.nextToken === 1
    const tokensFromClock = isNew && this.#parts.tokensFromClock === true
    const earliestMs = tokensFromClock ? earliestMsAfter(claims.nextToken) : founding.earliestMs
    const nowMs = wallMs()
    if (nowMs < earliestMs) {
      onClockBehind(new ClockBehindError(nowMs, earliestMs))
      return []
    }
    return [{ op: 'foundCluster', foundingId, wallMs: nowMs, tokensFromClock }]
  }
}
