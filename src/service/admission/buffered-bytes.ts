import { BytePool, PoolShare } from '../../collections/byte-pool.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/** Counts the bytes of unsent replies and notices on all streams of a node. */
export class NodeBuffer {
  readonly #pool = new BytePool(NODE_LIMITS.unread)
  readonly #shares = new WeakMap<object, PoolShare>()

  shareOf(connection: object): PoolShare {
    const share = this.#shares.get(connection) ?? new PoolShare(this.#pool)
    this.#shares.set(connection, share)
    return share
  }
}

/** Counts the unsent bytes of one stream against the share of its connection. */
export class StreamBuffer {
  readonly #share: PoolShare
  #bytes = 0

  constructor(share: PoolShare) {
    this.#share = share
  }

  get bytes(): number {
    return this.#bytes
  }

  set bytes(bytes: number) {
    this.#share.add(bytes - this.#bytes)
    this.#bytes = bytes
  }

  /**
   * While this is true, the stream withholds credit, so that the gateway forwards no more of its requests.
   */
  get isFull(): boolean {
    return this.#bytes > 0 && this.#share.isFull
  }

  /**
   * True if this stream is full and the whole node has no room left. Notices and delayed grants can cause
   * that, because backpressure does not stop them.
   */
  get isOverflowing(): boolean {
    return this.isFull && this.#share.pool.isExhausted
  }
}
