import { earliestMsAfter } from '../../machine/cluster/founding.js'
import type { Command } from '../../machine/commands/command.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import { ClockBehindError } from '../../platform/clock-behind-error.js'
import { FIRST_POLICY } from './first-policy.js'
import { restoredFoundingId } from './restored-founding-id.js'

export interface ClusterStartParts {
  /** A random integer from 1 to 2^52. */
  readonly foundingId: number
  readonly wallMs: () => number
  readonly tokensFromClock?: boolean | undefined
  /**
   * If true, a new cluster begins with access control. That requires TLS, which gives clients their names.
   */
  readonly beginsClosed?: boolean | undefined
  /**
   * Called if this node's clock is too far behind to found the cluster. The node must not lead until its
   * clock is corrected.
   */
  readonly onClockBehind: (error: ClockBehindError) => void
}

/** Supplies the first commands of a new or restored cluster, which give it its founding id. */
export class ClusterStart {
  readonly #parts: ClusterStartParts

  constructor(parts: ClusterStartParts) {
    this.#parts = parts
  }

  commandsFor({ founding, claims, access }: ReadonlyMachine): Command[] {
    if (founding.id !== 0) return []
    const { wallMs, onClockBehind, beginsClosed } = this.#parts
    // A cluster migrated from format 0 also lacks a founding id, but is not new: it continues its tokens.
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
