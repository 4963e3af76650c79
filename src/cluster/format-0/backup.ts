/** A backup of format 0 has the current header, frames and chunks. Only its values and records differ. */
import { DamagedSnapshotError } from '../../replica/ports/snapshot.js'
import type { StateRecord } from '../../replica/ports/state-record.js'
import { convertRecord } from './records.js'
import { contentOf, isOldValue } from './values.js'

/** A chunk's checksum is followed by its number in 6 bytes, and then by a flag that marks the last chunk. */
const IS_LAST_AT = 6
const ROW_HEADER_BYTES = 8

export class OldUnpacker {
  readonly #id: string
  #isComplete = false

  private constructor(id: string) {
    this.#id = id
  }

  /** Returns an unpacker if `chunk`, the backup's first chunk, is of format 0, and otherwise undefined. */
  static of({ index, term }: { index: number; term: number }, chunk: Buffer): OldUnpacker | undefined {
    const id = `snapshot ${index}/${term}`
    return isOldValue(id, chunk) ? new OldUnpacker(id) : undefined
  }

  /** Does not check the order or the totals of the chunks, because the checksum of the file covers both. */
  take(chunk: Buffer): readonly StateRecord[] {
    const data = verified(this.#id, chunk)
    this.#isComplete = data[IS_LAST_AT] === 1
    const records: StateRecord[] = []
    for (let at = IS_LAST_AT + 1; !this.#isComplete && at < data.length;) {
      const keyAt = at + ROW_HEADER_BYTES
      const valueAt = keyAt + data.readUInt32BE(at)
      at = valueAt + data.readUInt32BE(at + 4)
      const key = data.toString('utf8', keyAt, valueAt)
      records.push(convertRecord({ key, value: verified(key, data.subarray(valueAt, at)) }))
    }
    return records
  }

  finish(): void {
    if (!this.#isComplete) throw new DamagedSnapshotError('its last chunk is missing')
  }
}

function verified(key: string, value: Buffer): Buffer {
  if (isOldValue(key, value)) return contentOf(value)
  throw new DamagedSnapshotError(`the checksum of '${key}' does not match`)
}
