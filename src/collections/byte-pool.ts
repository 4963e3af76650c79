export interface PoolLimits {
  readonly totalBytes: number
  /** Each share may hold this many bytes, however full the pool is. */
  readonly shareBytesMin: number
  readonly shareBytesMax: number
}

/**
 * A budget of bytes that many holders share. Each holder may have as many bytes as remain free (dynamic
 * thresholds, Choudhury and Hahne 1998). So one greedy holder gets half of the pool, and nine get a tenth
 * each, which leaves room for a newcomer.
 */
export class BytePool {
  bytes = 0

  constructor(readonly limits: PoolLimits) {}

  get isExhausted(): boolean {
    return this.bytes >= this.limits.totalBytes
  }
}

export class PoolShare {
  #bytes = 0

  constructor(readonly pool: BytePool) {}

  get bytes(): number {
    return this.#bytes
  }

  /**
   * True if the holder may take no more. A full share always has bytes to give back, so the holder can wait
   * until then to check again.
   */
  get isFull(): boolean {
    const { totalBytes, shareBytesMin, shareBytesMax } = this.pool.limits
    return this.#bytes >= Math.max(shareBytesMin, Math.min(shareBytesMax, totalBytes - this.pool.bytes))
  }

  /** A negative number gives bytes back. */
  add(bytes: number): void {
    this.#bytes += bytes
    this.pool.bytes += bytes
  }
}
