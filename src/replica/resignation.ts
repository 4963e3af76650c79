import {
  type FollowerProgress,
  type IgnoredReason,
  isVoter,
  type NodeId,
  type RaftNode,
} from '../../raft/index.js'
import type { Clock } from '../platform/clock.js'

/** This limit is only a fallback: Raft ends a transfer much sooner, unless a majority has slow disks. */
const TRANSFER_MS_MAX = 5_000

interface ResignationParts {
  readonly raft: Pick<RaftNode, 'status'>
  readonly clock: Clock
  readonly tickMs: number
}

type TransferTo = (to: NodeId, onIgnored: (reason: IgnoredReason) => void) => void

/** Transfers the leadership of a departing leader to the voter with the longest log (thesis §3.10). */
export class Resignation {
  readonly #parts: ResignationParts
  readonly #transferTo: TransferTo
  #onEnded: (() => void) | undefined

  constructor(parts: ResignationParts, transferTo: TransferTo) {
    this.#parts = parts
    this.#transferTo = transferTo
  }

  /** Resolves when this node no longer leads, when the transfer has failed, or after `TRANSFER_MS_MAX`. */
  begin(followers: readonly FollowerProgress[]): Promise<void> {
    const { raft, clock, tickMs } = this.#parts
    const voters = followers.filter(({ id }) => isVoter(raft.status().config, id))
    const [transferee] = voters.sort((a, b) => b.match - a.match)
    if (transferee === undefined) return Promise.resolve()
    return new Promise((resolve) => {
      const timer = clock.after(TRANSFER_MS_MAX, resolve)
      this.#onEnded = () => {
        timer.cancel()
        resolve()
      }
      const request = (): void =>
        this.#transferTo(transferee.id, (reason) => {
          if (reason === 'too_soon') clock.after(tickMs, request)
          else if (reason !== 'transferring') this.end()
        })
      request()
    })
  }

  /** Call this when this node has stopped leading, or the transfer has failed. */
  end(): void {
    this.#onEnded?.()
  }
}
