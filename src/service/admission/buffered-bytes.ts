import { BytePool, PoolShare } from '../../collections/byte-pool.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/** The replies and notices that wait to be sent on all streams of a node. */
export class NodeBuffer {
  readonly #pool = new BytePool(NODE_LIMITS.unread)
  readonly #shares = new WeakMap<object, PoolShare>()

  shareOf(connection: object): PoolShare {
    const share = this.#shares.get(connection) ?? new PoolShare(this.#pool)
    this.#shares.set(connection, share)
    return share
  }
}

/** The part of one stream, which counts in the share of its connection. */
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

  /** While this is true, the stream keeps the credit of its requests, so that no more of them come. */
  get isFull(): boolean {
    return this.#bytes > 0 && this.#share.isFull
  }

  /** Grants after a wait and notices need no credit, and can exceed the limit. This is true if the node has no room for more. */
  get isOverflowing(): boolean {
    return this.isFull && this.#share.pool.isExhausted
  }
}
