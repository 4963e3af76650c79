import { WireReader } from './wire-reader.js'

/** RFC 8446, section 4, and RFC 8879. */
export const MESSAGE = {
  clientHello: 1,
  certificate: 11,
  certificateRequest: 13,
  finished: 20,
  compressedCertificate: 25,
} as const
const HEAD_BYTES = 4

/** Finds the messages in the records of a handshake. A message may span records, and a record may have several messages. */
export class MessageAssembler {
  /** The beginning of the next message. */
  #incomplete: Buffer = Buffer.alloc(0)

  /** Returns the messages that the content of this record completes. */
  add(content: Buffer): { readonly type: number; readonly body: WireReader }[] {
    const reader = new WireReader(Buffer.concat([this.#incomplete, content]))
    const messages = []
    while (hasMessage(reader.rest)) messages.push({ type: reader.number(1), body: reader.vector(3) })
    this.#incomplete = reader.rest
    return messages
  }
}

function hasMessage(data: Buffer): boolean {
  return data.length >= HEAD_BYTES && data.length >= HEAD_BYTES + data.readUIntBE(1, 3)
}
