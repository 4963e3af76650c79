import { earliestMsAfter } from '../../machine/cluster/founding.js'
import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { ClockBehindError } from '../../platform/clock-behind-error.js'
import { FIRST_POLICY } from './first-policy.js'
import { restoredFoundingId } from './restored-founding-id.js'

export interface ClusterStartParts {
  /** Drawn at random: a whole number from 1 to 2^52. */
  readonly foundingId: number
  readonly wallMs: () => number
  /** See `NodeConfig`. */
  readonly tokensFromClock?: boolean | undefined
  /** A new cluster begins with access control. That needs TLS, by which clients have names. */
  readonly beginsClosed?: boolean | undefined
  /** This node must not lead the cluster until its clock is set. */
  readonly onClockBehind: (error: ClockBehindError) => void
}

/** The first commands of a new or restored cluster, proposed by its leader: they give the cluster its founding id. */
export class ClusterStart {
  readonly #parts: ClusterStartParts

  constructor(parts: ClusterStartParts) {
    this.#parts = parts
  }

  /** The commands that the leader adds to the log, ahead of all requests. */
  commandsFor({ founding, claims, access }: ReadonlyMachine): Command[] {
    if (founding.id !== 0) return []
    const { wallMs, onClockBehind, beginsClosed } = this.#parts
    // A cluster that was migrated from format 0 has no founding id either, and goes on counting.
    const isNew = !founding.isAwaited && claims.nextToken === 1
    const tokensFromClock = isNew && this.#parts.tokensFromClock === true
    const earliestMs = tokensFromClock ? earliestMsAfter(claims.nextToken) : founding.earliestMs
    const nowMs = wallMs()
    if (nowMs < earliestMs) {
      onClockBehind(new ClockBehindError(nowMs, earliestMs))
      return []
    }
    const drawn = this.#parts.foundingId
    const foundingId = founding.isAwaited ? restoredFoundingId(drawn, founding) : drawn
    const found: Command = { op: 'foundCluster', foundingId, wallMs: nowMs, tokensFromClock }
    return isNew && beginsClosed && access.revision === 0 ? [FIRST_POLICY, found] : [found]
  }
}
