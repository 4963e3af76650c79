/**
 * The layout of a backup file. Lengths are 32 bits, big-endian:
 *
 *     "LKBACKUP", format: 32 bits
 *     length, header as JSON
 *     length, snapshot chunk; repeated for each chunk. Each has its own checksum, and the last has the totals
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
  readonly index: number
  readonly term: number
  /** The next fencing token at the time of the backup. */
  readonly nextToken: number
  /** The cluster time in ms. */
  readonly at: number
  /** When the backup was taken, in ISO 8601, by the wall clock of the node that sent it. */
  readonly takenAt: string
  readonly version: string
}

/** The file is not a backup, or has been altered. The message says what to do. */
export class DamagedBackupError extends Error {
  override readonly name = 'DamagedBackupError'
}

export function damaged(file: string, what: string, options?: ErrorOptions): DamagedBackupError {
  return new DamagedBackupError(
    `${file} is not an intact backup: ${what}; copy it again from its storage, or use another backup`,
    options,
  )
}
