export interface PoolLimits {
  readonly totalBytes: number
  /** Each share may have this much, however full the pool is. */
  readonly shareBytesMin: number
  readonly shareBytesMax: number
}

/**
 * Bytes that many holders share. A holder may have as much as is still free (dynamic thresholds, Choudhury and Hahne
 * 1998). So one greedy holder gets half of the pool, nine get a tenth each, and there is always room for one more.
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

  /** A full share is never empty, so its holder only has to look again when it gives bytes back. */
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
