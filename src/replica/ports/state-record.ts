export interface StateRecord {
  readonly key: string
  readonly value: Uint8Array
}

export interface StateRecordChange {
  readonly key: string
  /** The encoded record, or undefined to delete it. */
  readonly value: Uint8Array | undefined
}
