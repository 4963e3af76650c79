const ROUNDS = 9
/**
 * A disk counts as much slower than another if its writes take more than twice as long, plus a margin for
 * noise.
 */
const SLOWER_FACTOR = 2
const SLOWER_MARGIN_MS = 5

/**
 * Measures how long this node takes for a synced write. It uses the median of recent rounds, so that a single
 * stall does not count.
 */
export class DiskSpeed {
  readonly #timeWrite: () => Promise<number>
  #meansMs: number[] = []
  #round = { writes: 0, totalMs: 0 }
  #isProbing = false

  /**
   * `timeWrite` makes a synced write that changes nothing, and resolves with its time in ms. It must not
   * reject.
   */
  constructor(timeWrite: () => Promise<number>) {
    this.#timeWrite = timeWrite
  }

  /** The median write time in whole ms, or undefined before the first write. */
  get writeMs(): number | undefined {
    return [...this.#meansMs].sort((a, b) => a - b)[this.#meansMs.length >> 1]
  }

  /** True if a disk with this write time is not much slower than ours. False if either time is unknown. */
  isMatchedBy(otherMs: number | undefined): boolean {
    const { writeMs } = this
    return (
      writeMs !== undefined && otherMs !== undefined && otherMs <= SLOWER_FACTOR * writeMs + SLOWER_MARGIN_MS
    )
  }

  onWritten(tookMs: number): void {
    this.#round.writes++
    this.#round.totalMs += tookMs
  }

  /** Ends a round of measurement. If it had no write and `isNeeded` is true, times a probe write instead. */
  endRound(isNeeded: boolean): void {
    const { writes, totalMs } = this.#round
    this.#round = { writes: 0, totalMs: 0 }
    if (writes > 0) this.#add(totalMs / writes)
    else if (isNeeded && !this.#isProbing) void this.#probe()
  }

  async #probe(): Promise<void> {
    this.#isProbing = true
    this.#add(await this.#timeWrite())
    this.#isProbing = false
  }

  #add(meanMs: number): void {
    this.#meansMs = [...this.#meansMs, Math.round(meanMs)].slice(-ROUNDS)
  }
}
