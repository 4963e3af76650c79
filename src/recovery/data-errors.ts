import type { FeatureLevelError } from '../machine/cluster/feature-level.js'
import type { FencedOffError } from '../membership/fencing.js'
import type { DivergedError } from '../replica/divergence.js'
import type { PayloadError } from '../replica/payload.js'
import { DamagedDiskError, type FailedDiskError } from '../replica/ports/disk-errors.js'
import type {
  ForeignDataError,
  LockedDirectoryError,
  UnusableDirectoryError,
} from '../storage/leveldb/errors.js'
import type { LostDirectoryError } from '../storage/node-disk/directory-check.js'
import type { CannotRejoinError } from './next-incarnation.js'

type DataError =
  | CannotRejoinError
  | DivergedError
  | FailedDiskError
  | FeatureLevelError
  | FencedOffError
  | ForeignDataError
  | LockedDirectoryError
  | LostDirectoryError
  | PayloadError
  | UnusableDirectoryError

/** By their names, so that the command line can ask without loading storage. */
const DATA_ERRORS: Readonly<Record<DataError['name'], true>> = {
  CannotRejoinError: true,
  DivergedError: true,
  FailedDiskError: true,
  FeatureLevelError: true,
  FencedOffError: true,
  ForeignDataError: true,
  LockedDirectoryError: true,
  LostDirectoryError: true,
  PayloadError: true,
  UnusableDirectoryError: true,
}

/** Whether a node cannot run on its data directory for a reason that an operator can repair: the message says how. */
export function isDataError(error: unknown): error is Error {
  if (error instanceof DamagedDiskError) return true // Its subclasses have other names.
  return error instanceof Error && Object.hasOwn(DATA_ERRORS, error.name)
}
