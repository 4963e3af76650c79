import { API_LIMITS } from './limits.js'

/** Replies that wait to be sent on all streams of a node. */
export class NodeBuffer {
  bytes = 0
}

/** Replies that wait to be sent on one stream. They count for its node as well. */
export class StreamBuffer {
  readonly #node: NodeBuffer
  #bytes = 0

  constructor(node: NodeBuffer) {
    this.#node = node
  }

  get bytes(): number {
    return this.#bytes
  }

  set bytes(bytes: number) {
    this.#node.bytes += bytes - this.#bytes
    this.#bytes = bytes
  }

  /**
   * This stream may buffer no more. When the node has buffered much, the streams with more than their share are stopped:
   * so each one that is stopped has something buffered, and continues as that gets less.
   */
  get isFull(): boolean {
    if (this.isNodeOverflowing) return this.#bytes >= API_LIMITS.streamBufferBytesIfOverflowing
    return (
      this.#bytes >= (this.isNodeFull ? API_LIMITS.streamBufferBytesMin : API_LIMITS.streamBufferBytesMax)
    )
  }

  /** True if this stream is above its minimum while the node is at twice its limit. Only notices can cause that. */
  get isOverflowing(): boolean {
    return this.isNodeOverflowing && this.#bytes >= API_LIMITS.streamBufferBytesMin
  }

  get isNodeFull(): boolean {
    return this.#node.bytes >= API_LIMITS.nodeBufferBytesMax
  }

  get isNodeOverflowing(): boolean {
    return this.#node.bytes >= 2 * API_LIMITS.nodeBufferBytesMax
  }
}
