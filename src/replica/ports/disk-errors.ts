import { DataError } from '../../platform/data-error.js'

const REMEDY =
  'this node must not vote with it: "lockkeeper serve" repairs the node from the others in its configuration; if there are none, or they cannot, run "lockkeeper salvage"'

/** The disk of a node does not contain what was written. The message says what was found, and what to do. */
export class DamagedDiskError extends DataError {
  override readonly name: string = 'DamagedDiskError'

  constructor(
    readonly found: string,
    options?: ErrorOptions,
  ) {
    super(`${found}; ${REMEDY}`, options)
  }
}

export class DamagedLogError extends DamagedDiskError {
  override readonly name = 'DamagedLogError'
}

/** The checkpoint is damaged. */
export class DamagedRecordsError extends DamagedDiskError {
  override readonly name = 'DamagedRecordsError'
}

/** The file `identity` is damaged. No peer can restore it. */
export class DamagedIdentityError extends DamagedDiskError {
  override readonly name = 'DamagedIdentityError'
}

/** A write failed: whether it is on disk is unknown until the next start (fault 27). */
export class FailedDiskError extends DataError {
  override readonly name = 'FailedDiskError'

  constructor(reason: string, options?: ErrorOptions) {
    super(
      `the disk failed (${reason}), and the last write may or may not be there: check the disk and its free space, then start this node again`,
      options,
    )
  }
}
