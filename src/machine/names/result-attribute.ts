import type { Deadline } from '../deadlines.js'
import type { Bookkeeping, DirtyLink } from '../records/dirty-records.js'
import type { StoredResultRecord } from '../records/generated.js'

/** A stored result. There may be millions, so to save memory each serves as its own `Deadline`. */
export class ResultAttribute implements StoredResultRecord, Deadline, Bookkeeping {
  readonly id: number
  readonly token: number
  readonly fingerprint: string
  readonly data: string
  readonly run: number
  readonly description: string
  at: number
  index = -1
  isRecorded = false
  isGone = false
  dirty: DirtyLink | undefined = undefined

  /**
   * `name` and `user` equal those of the record. They are passed separately to reuse strings that the machine
   * already has.
   */
  constructor(
    record: StoredResultRecord,
    readonly name: string,
    readonly user: string,
    /** The size of `data`, cached because `heapBytesOf` may scan the whole string. */
    readonly dataHeapBytes: number,
  ) {
    this.id = record.id
    this.token = record.token
    this.fingerprint = record.fingerprint
    this.data = record.data
    this.run = record.run
    this.description = record.description
    this.at = record.untilAt
  }

  get kind(): 'storedResult' {
    return 'storedResult'
  }

  get untilAt(): number {
    return this.at
  }

  get deadline(): Deadline {
    return this
  }
}
