/** The other side has sent something that TLS must not get. The message is for the log. */
export class HandshakeError extends Error {
  override readonly name = 'HandshakeError'
}

/** Reads a message of TLS from its start. Its methods throw a `HandshakeError` if it is too short. */
export class WireReader {
  rest: Buffer

  constructor(bytes: Buffer) {
    this.rest = bytes
  }

  bytes(count: number): Buffer {
    if (count > this.rest.length) throw new HandshakeError('a message of the handshake is incomplete')
    const bytes = this.rest.subarray(0, count)
    this.rest = this.rest.subarray(count)
    return bytes
  }

  /** Unsigned and big-endian. */
  number(bytes: number): number {
    return this.bytes(bytes).readUIntBE(0, bytes)
  }

  /** Data that follows its length. */
  vector(lengthBytes: number): WireReader {
    return new WireReader(this.bytes(this.number(lengthBytes)))
  }
}
