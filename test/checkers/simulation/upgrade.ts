import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Clock } from '../../../src/platform/clock.js'
import type { Node } from '../../../src/server/node.js'

/**
 * Keeps a cluster at feature level 1, as a member with the first release would. From `earliestMs` on, it lets the level
 * rise as soon as an entry leaves work to the next. 0: it holds nothing back.
 */
export class Upgrade {
  readonly #earliestMs: number
  #isPending: boolean

  constructor(earliestMs: number) {
    this.#earliestMs = earliestMs
    this.#isPending = earliestMs > 0
  }

  applied(nowMs: number, log: { hasWorkLeft(): boolean }): void {
    if (this.#isPending && nowMs >= this.#earliestMs && log.hasWorkLeft()) this.finish()
  }

  finish(): void {
    this.#isPending = false
  }

  /** Returns what to call after each entry: it proposes the level that this node has withheld. */
  holdBack({ parts: { proposals, replica } }: Node, clock: Clock): () => void {
    const proposeOnce = proposals.proposeOnce.bind(proposals)
    let hasWithheld = false
    proposals.proposeOnce = (commands) => {
      const allowed = commands.filter(({ op }) => op !== 'raiseFeatureLevel' || !this.#isPending)
      hasWithheld ||= allowed.length < commands.length
      if (allowed.length > 0) proposeOnce(allowed)
    }
    const raise = (): void => {
      if (replica.status.serving) proposeOnce([{ op: 'raiseFeatureLevel', level: FEATURE_LEVEL }])
    }
    return () => {
      if (hasWithheld && !this.#isPending && replica.machine.level < FEATURE_LEVEL) clock.after(0, raise)
    }
  }
}
