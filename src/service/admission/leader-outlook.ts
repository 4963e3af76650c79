import type { Timer } from '../../platform/clock.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ServiceContext } from '../service-context.js'

/** Connections to restarted peers are restored within this time. */
const RECONNECT_MS = 500
/** An election ends within this time, even after a split vote. */
const ELECTION_MS = 3_000
const CHECK_EVERY_MS = 250

/**
 * Decides when it is pointless to wait for a leader at this node. Calls are then refused, so that their
 * clients try another node.
 */
export class LeaderOutlook {
  readonly #context: ServiceContext
  readonly #onHopeless: (refusal: RefusalError) => void
  #leaderlessSinceMs: number | undefined
  #timer: Timer | undefined

  /** `onHopeless` should refuse the calls that are already waiting. New calls must check `refusal`. */
  constructor(context: ServiceContext, onHopeless: (refusal: RefusalError) => void) {
    this.#context = context
    this.#onHopeless = onHopeless
    this.onStatus()
  }

  get refusal(): RefusalError | undefined {
    if (this.#leaderlessSinceMs === undefined) return undefined
    const { clock, connected, directory, nodeId } = this.#context
    const voters = directory.members().filter(({ isVoter }) => isVoter)
    const peers = connected()
    const reached = voters.filter(({ id }) => id === nodeId || peers.has(id)).length
    const leaderlessMs = clock.nowMs() - this.#leaderlessSinceMs
    if (leaderlessMs < (reached * 2 > voters.length ? ELECTION_MS : RECONNECT_MS)) return undefined
    const reach = `this node has connections to ${reached} of ${voters.length} voters, itself included, and some may be silent`
    const remedy = 'send the same request to another node'
    return new RefusalError('NO_LEADER', `no leader with a majority is known: ${reach}; ${remedy}`)
  }

  onStatus(): void {
    const { clock, replica } = this.#context
    if (replica.status.leader !== 0) this.stop()
    else if (this.#leaderlessSinceMs === undefined) {
      this.#leaderlessSinceMs = clock.nowMs()
      this.#checkLater()
    }
  }

  stop(): void {
    this.#timer?.cancel()
    this.#leaderlessSinceMs = undefined
  }

  #checkLater(): void {
    this.#timer = this.#context.clock.after(CHECK_EVERY_MS, () => {
      const { refusal } = this
      if (refusal !== undefined) this.#onHopeless(refusal)
      this.#checkLater()
    })
  }
}
