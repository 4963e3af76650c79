import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'

/** `uint32` reads the tag of a field, and its length or value. */
const READS_PER_FIELD = 2
/** The library sets it on each instance, so a method can't override it. */
const readUint32 = new BinaryReader(new Uint8Array(0)).uint32

/** Reads what a client has sent, in bounded time. Throws a `RangeError` for what would take longer. */
export class RequestReader extends BinaryReader {
  /** Where reading must end. */
  declare len: number
  #readsLeft = Number.POSITIVE_INFINITY

  override uint32 = this.#countedUint32

  /** Runs `decode`, which may read `fieldsMax` fields from this reader, those of nested messages included. */
  limited<Message>(fieldsMax: number, decode: () => Message): Message {
    this.#readsLeft = READS_PER_FIELD * fieldsMax
    const message = decode()
    this.#readsLeft = Number.POSITIVE_INFINITY
    return message
  }

  /** Runs `decode`, which must read exactly the next `bytes`. Without this bound, a field could claim to be longer than its message, and be decoded. */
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

  /** Refuses groups, which may have millions of fields, and numbers of more than 10 bytes. The contract has neither. */
  override skip(wireType: WireType): Uint8Array {
    if (wireType === WireType.StartGroup) throw new RangeError('a group')
    if (wireType === WireType.Varint) this.#checkNumber()
    return super.skip(wireType)
  }

  /** As `skip`, but returns nothing: to make the view of the skipped bytes takes most of its time. */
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
