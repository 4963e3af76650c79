const BUCKET_MS = 1_000

export class WaitAges {
  /**
   * The number of waits that began in each second. Claims enter in time order, so the oldest second comes
   * first.
   */
  readonly #counts = new Map<number, number>()
  /**
   * The newest second, which stays in `#counts` even at zero. Deleting and adding the same key repeatedly
   * makes a large Map slow.
   */
  #newest = 0
  #count = 0

  get count(): number {
    return this.#count
  }

  /**
   * The cluster time at which the oldest wait began, rounded down to a second. Undefined if no claim waits.
   */
  get oldestSince(): number | undefined {
    const [oldest] = this.#counts.keys()
    return this.#count === 0 ? undefined : oldest! * BUCKET_MS
  }

  add(since: number): void {
    const bucket = Math.floor(since / BUCKET_MS)
    if (bucket !== this.#newest && this.#counts.get(this.#newest) === 0) this.#counts.delete(this.#newest)
    this.#newest = bucket
    this.#counts.set(bucket, (this.#counts.get(bucket) ?? 0) + 1)
    this.#count++
  }

  remove(since: number): void {
    const bucket = Math.floor(since / BUCKET_MS)
    const left = this.#counts.get(bucket)! - 1
    if (left === 0 && bucket !== this.#newest) this.#counts.delete(bucket)
    else this.#counts.set(bucket, left)
    this.#count--
  }
}
