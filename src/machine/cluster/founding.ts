/**
 * The founding id is a random number that a cluster's first leader writes into the log. A cluster that is
 * recreated or restored gets a different id, so nodes can tell the two apart.
 *
 * The same command carries the leader's wall-clock time. A restored cluster derives its first token from that
 * time, and a new cluster does so on request.
 */
import type { FoundCluster, Refused } from '../commands/command.js'
import { refuse } from '../commands/refusals.js'

/** 2020-01-01T00:00:00Z. */
const TOKENS_EPOCH_MS = 1_577_836_800_000
/**
 * Tokens from the clock advance by about a million per second, so they stay ahead of any cluster that changes
 * claims less often. They reach 2^53 in the year 2298.
 */
const TOKENS_PER_MS = 2 ** 10

/**
 * Returns a token greater than any that this cluster, or one it was restored from, granted before `wallMs`.
 */
export function firstTokenAt(wallMs: number): number {
  return (wallMs - TOKENS_EPOCH_MS) * TOKENS_PER_MS
}

/** Returns the earliest wall-clock time at which `firstTokenAt` exceeds `token`. */
export function earliestMsAfter(token: number): number {
  return Math.floor(token / TOKENS_PER_MS) + 1 + TOKENS_EPOCH_MS
}

export class Founding {
  /** The founding id, or 0 until it is set. */
  id = 0
  /**
   * While a restored cluster waits for its founding id, the number that its ids and tokens must exceed.
   * Otherwise 0.
   */
  awaitedAfter = 0

  get isAwaited(): boolean {
    return this.awaitedAfter !== 0
  }

  /** The earliest wall-clock time at which the cluster can start, or 0 for any time. */
  get earliestMs(): number {
    return this.isAwaited ? earliestMsAfter(this.awaitedAfter) : 0
  }

  /**
   * Sets the founding id, unless it is already set. If tokens come from the clock, returns the first token,
   * which exceeds `newest`.
   */
  start({ foundingId, wallMs, tokensFromClock }: FoundCluster, newest: number): number | Refused | undefined {
    if (this.id !== 0) return undefined
    const earliestMs = Math.max(this.earliestMs, tokensFromClock ? earliestMsAfter(newest) : 0)
    const first = earliestMs > 0 ? firstTokenAt(wallMs) : undefined
    if (wallMs < earliestMs || first! > Number.MAX_SAFE_INTEGER)
      return refuse(
        'INVALID',
        `the clock of the leader is wrong: it says ${wallMs} ms since 1970, and must be at least ${earliestMs}, and before the year 2298; set the clock`,
      )
    this.id = foundingId
    this.awaitedAfter = 0
    return first
  }
}
