/**
 * The file of a backup. Lengths are 32 bits, big-endian:
 *
 *     "LKBACKUP", format: 32 bits
 *     length, header as JSON
 *     length, chunk of the snapshot; for each chunk, in order. Each has a checksum of its own, the last has the totals
 *     SHA-256 of everything before
 */
export const MAGIC = 'LKBACKUP'
export const FORMAT = 1
export const PREFACE_BYTES = MAGIC.length + 4
export const LENGTH_BYTES = 4
export const DIGEST = 'sha256'
export const DIGEST_BYTES = 32

export interface BackupHeader {
  readonly clusterId: string
  /** The last log entry that it contains. */
  readonly index: number
  readonly term: number
  /** The token of the next grant at that moment. */
  readonly nextToken: number
  /** The cluster's clock in ms. */
  readonly at: number
  /** When it was taken, in ISO 8601, by the wall clock of the node that sent it. */
  readonly takenAt: string
  /** Of the software that took it. */
  readonly version: string
}

/** A file is not a backup, or not as it was written. The message says what to do. */
export class DamagedBackupError extends Error {
  override readonly name = 'DamagedBackupError'
}

export function damaged(file: string, what: string, options?: ErrorOptions): DamagedBackupError {
  return new DamagedBackupError(
    `${file} is not an intact backup: ${what}; copy it again from its storage, or use another backup`,
    options,
  )
}
