/**
 * The founding id of the cluster: a random number that its first leader writes into the log, once. A cluster that is
 * created or restored again has another one, so nodes can tell the two apart. With it, a restored cluster gets its
 * first token from the wall clock of its first leader, and so does a new one that asks for that. Both come from the log,
 * so they are the same on all nodes.
 */
import type { FoundCluster, Refused } from '../commands/command.js'
import { refuse } from '../commands/refusals.js'

/** 2020-01-01T00:00:00Z. */
const TOKENS_EPOCH_MS = 1_577_836_800_000
/**
 * A cluster with fewer changes of claims than this, a million a second, never reaches the first token of a cluster that is
 * restored at the same time. Tokens end at 2^53, in the year 2298.
 */
const TOKENS_PER_MS = 2 ** 10

/** Greater than every token that this cluster, or one it was restored from, has granted before that time. */
export function firstTokenAt(wallMs: number): number {
  return (wallMs - TOKENS_EPOCH_MS) * TOKENS_PER_MS
}

/** The wall-clock time from which on the first token exceeds this one. */
export function earliestMsAfter(token: number): number {
  return Math.floor(token / TOKENS_PER_MS) + 1 + TOKENS_EPOCH_MS
}

export class Founding {
  /** 0: not set yet. */
  id = 0
  /**
   * Of a restored cluster that has no founding id yet: its ids and tokens must be greater than this. Otherwise 0.
   */
  awaitedAfter = 0

  get isAwaited(): boolean {
    return this.awaitedAfter !== 0
  }

  /** The wall-clock time from which on the cluster can start; 0: at any time. */
  get earliestMs(): number {
    return this.isAwaited ? earliestMsAfter(this.awaitedAfter) : 0
  }

  /** Only the first id counts. Returns the first token if it comes from the clock; it exceeds `newest`. */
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
