import { API_LIMITS } from './limits.js'

/** Bytes that are buffered for all streams of a node. */
export class NodeBuffer {
  bytes = 0
}

/** Bytes that are buffered for one stream, and counted for its node as well. */
export class StreamBuffer {
  readonly #node: NodeBuffer
  readonly #isCrowded: () => boolean
  #bytes = 0

  /** `isCrowded`: the streams of this connection have buffered much together. */
  constructor(node: NodeBuffer, isCrowded: () => boolean) {
    this.#node = node
    this.#isCrowded = isCrowded
  }

  get bytes(): number {
    return this.#bytes
  }

  set bytes(bytes: number) {
    this.#node.bytes += bytes - this.#bytes
    this.#bytes = bytes
  }

  /**
   * This stream may buffer no more. When the node or the connection has buffered much, the streams with more than their share are stopped:
   * so each one that is stopped has something buffered, and continues as that gets less.
   */
  get isFull(): boolean {
    if (this.isNodeOverflowing) return this.#bytes >= API_LIMITS.streamBufferBytesIfOverflowing
    const isPressed = this.isNodeFull || this.#isCrowded()
    return this.#bytes >= (isPressed ? API_LIMITS.streamBufferBytesMin : API_LIMITS.streamBufferBytesMax)
  }

  /** This stream has much, and the node has buffered twice its limit: something has come that could not be stopped. */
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
