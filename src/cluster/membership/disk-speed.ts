const ROUNDS = 9
/** A disk is much slower than another if a write takes more than twice as long, plus what a busy machine may add. */
const SLOWER_FACTOR = 2
const SLOWER_MARGIN_MS = 5

/** How long this node takes for a synced write: the median of the last rounds that had one, so that one stall does not count. */
export class DiskSpeed {
  readonly #timeWrite: () => Promise<number>
  /** The mean of each round, oldest first. */
  #meansMs: number[] = []
  #round = { writes: 0, totalMs: 0 }
  #isProbing = false

  /** `timeWrite` makes a synced write that changes nothing, and resolves with its time in ms. It must not reject. */
  constructor(timeWrite: () => Promise<number>) {
    this.#timeWrite = timeWrite
  }

  /** In whole ms; undefined before the first write. */
  get writeMs(): number | undefined {
    return [...this.#meansMs].sort((a, b) => a - b)[this.#meansMs.length >> 1]
  }

  /** False if either time is unknown. */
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

  /** An idle cluster writes nothing. If a decision depends on the figure, a round without a write is followed by a probe. */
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
