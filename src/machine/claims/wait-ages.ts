const BUCKET_MS = 1_000

/** How many claims wait, and for how long the oldest of them has waited, whatever the names. */
export class WaitAges {
  /** By the second in which they began. Claims enter in the order of time, so the oldest second comes first. */
  readonly #counts = new Map<number, number>()
  /** The newest second stays in `#counts` even without waits. A key that is deleted and added over and over makes a large Map slow. */
  #newest = 0
  #count = 0

  get count(): number {
    return this.#count
  }

  /** When the oldest wait began, up to a second too early, on the cluster clock; undefined if no claim waits. */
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
