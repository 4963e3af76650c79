import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

/** Decoding a field calls `uint32` twice: for its tag, and for its length or value. */
const READS_PER_FIELD = 2
/** The base class's `uint32`. It is an instance property, so `super` cannot reach it. */
const readUint32 = new BinaryReader(new Uint8Array(0)).uint32

/**
 * A protobuf reader for untrusted requests. It throws a `RangeError` on input that would take too long to
 * decode.
 */
export class RequestReader extends BinaryReader {
  /** The offset at which reading must stop. */
  declare len: number
  #readsLeft = Number.POSITIVE_INFINITY

  override uint32 = this.#countedUint32

  /** Runs `decode`, and throws if it reads more than `fieldsMax` fields, including nested ones. */
  limited<Message>(fieldsMax: number, decode: () => Message): Message {
    this.#readsLeft = READS_PER_FIELD * fieldsMax
    const message = decode()
    this.#readsLeft = Number.POSITIVE_INFINITY
    return message
  }

  /**
   * Runs `decode`, which must read exactly the next `bytes` bytes. This stops a field from extending beyond
   * its message.
   */
  within<Message>(bytes: number, decode: () => Message): Message {
    const { len } = this
    const end = this.pos + bytes
    this.len = Math.min(len, end)
    try {
      const message = decode()
      if (this.pos !== end) throw new RangeError('a message with another length')
      return message
    } finally {
      this.len = len
    }
  }

  /**
   * Refuses protobuf groups, which may have millions of fields, and varints over 10 bytes. Valid requests
   * contain neither.
   */
  override skip(wireType: WireType): Uint8Array {
    if (wireType === WireType.StartGroup) throw new RangeError('a group')
    if (wireType === WireType.Varint) this.#checkNumber()
    return super.skip(wireType)
  }

  /** Like `skip`, but faster, because it creates no view of the skipped bytes. */
  skipField(wireType: WireType): void {
    if (wireType !== WireType.LengthDelimited) return void this.skip(wireType)
    const bytes = this.uint32()
    this.pos += bytes
    if (this.pos > this.len) throw new RangeError('a field that is longer than its message')
  }

  #countedUint32(): number {
    if (--this.#readsLeft < 0) throw new RangeError('too many fields')
    return readUint32.call(this)
  }

  #checkNumber(): void {
    const start = this.pos
    this.uint32()
    this.pos = start
  }
}
