import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Clock } from '../../../src/platform/clock.js'
import type { Node } from '../../../src/server/node.js'

/**
 * Keeps a cluster at an old feature level, as a member with that release would. From `earliestMs` on, it lets the level rise, and from
 * level 1 only when an entry leaves work to the next. 0: it holds nothing back.
 */
export class Upgrade {
  readonly #level: number
  readonly #earliestMs: number
  #isPending: boolean

  constructor(level: number, earliestMs: number) {
    this.#level = level
    this.#earliestMs = earliestMs
    this.#isPending = earliestMs > 0
  }

  applied(nowMs: number, log: { hasWorkLeft(): boolean }): void {
    if (this.#isPending && nowMs >= this.#earliestMs && (this.#level > 1 || log.hasWorkLeft())) this.finish()
  }

  finish(): void {
    this.#isPending = false
  }

  /** Returns what to call after each entry: it proposes the level that this node has withheld. */
  holdBack({ parts: { proposals, replica } }: Node, clock: Clock): () => void {
    const proposeOnce = proposals.proposeOnce.bind(proposals)
    let hasWithheld = false
    proposals.proposeOnce = (commands) => {
      const allowed = commands.flatMap((command) => {
        if (command.op !== 'raiseFeatureLevel' || !this.#isPending) return command
        hasWithheld = true
        return replica.machine.level < this.#level ? { ...command, level: this.#level } : []
      })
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
