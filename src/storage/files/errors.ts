import { DataError } from '../../platform/data-error.js'
import { FailedDiskError } from '../../replica/ports/disk-errors.js'

/**
 * The errors for a data directory that a node can't use. Each message includes the remedy, so callers need
 * not add one.
 */

export class ForeignDataError extends DataError {
  override readonly name = 'ForeignDataError'

  constructor(directory: string, owner: string, expected: string) {
    super(
      `data directory ${directory} belongs to ${owner}, and this is ${expected}: correct the configuration, or use the data directory of ${expected}`,
    )
  }
}

export class LockedDirectoryError extends DataError {
  override readonly name = 'LockedDirectoryError'

  constructor(directory: string, options: ErrorOptions) {
    super(
      `data directory ${directory} is in use by another process: stop that process, or give this node a directory of its own`,
      options,
    )
  }
}

export class UnusableDirectoryError extends DataError {
  override readonly name = 'UnusableDirectoryError'

  constructor(directory: string, reason: string, remedy: string, options?: ErrorOptions) {
    super(`data directory ${directory} can't be used (${reason}): ${remedy}`, options)
  }
}

const FULL = /No space left|ENOSPC/
const FAILING = /Input\/output error|\bEIO\b/
/** Matches a failed sync. Node.js names the system call, whereas LevelDB names only the path. */
const UNSYNCABLE = /\b(EINVAL|ENOTSUP)\b.*sync|IO error: .*: (Invalid argument|Operation not supported)/
/** The LevelDB codes that report a disk problem. Its other codes report misuse of the API. */
const REPORTS: readonly unknown[] = ['LEVEL_CORRUPTION', 'LEVEL_IO_ERROR', 'LEVEL_LOCKED']
/** These errors concern the process and not the disk, so they are not damage. */
const LACKS = /Too many open files|Permission denied|Cannot allocate memory/

/** True if the operating system or LevelDB reports that the disk can't be used. Any other error is a bug. */
export function isDiskError(error: unknown): error is Error {
  const isOfOpening = reasonOf(error) !== error
  return isOfOpening || REPORTS.includes(codeOf(error)) || (error instanceof Error && 'errno' in error)
}

/** True if LevelDB found corrupt bytes or missing files. */
export function isUnreadable(error: unknown): boolean {
  const code = codeOf(error)
  return code === 'LEVEL_CORRUPTION' || (code === 'LEVEL_IO_ERROR' && !LACKS.test(textOf(error)))
}

/** Returns the error to throw for a failed read. `damaged` creates the error for unreadable data. */
export function failedRead(error: unknown, damaged: (what: string, options: ErrorOptions) => Error): unknown {
  return isUnreadable(error) ? damaged("LevelDB can't read it", { cause: error }) : failedDisk(error)
}

/** Returns the error to throw for a failed write. */
export function failedDisk(error: unknown): unknown {
  return isDiskError(error) ? new FailedDiskError(textOf(error), { cause: error }) : error
}

/** Returns the error to throw if `directory` can't be used, although its data may be intact. */
export function unusable(directory: string, error: unknown): unknown {
  if (!isDiskError(error)) return error
  const options = { cause: error }
  if (codeOf(error) === 'LEVEL_LOCKED') return new LockedDirectoryError(directory, options)
  const text = textOf(error)
  return new UnusableDirectoryError(directory, text, remedyFor(text), options)
}

function remedyFor(text: string): string {
  if (FULL.test(text)) return 'make room on its disk'
  if (UNSYNCABLE.test(text))
    return 'its file system seems unable to sync a directory, as with some shared folders, so use a local disk'
  return FAILING.test(text)
    ? 'check its disk, or replace it by an empty one'
    : 'check its path and permissions'
}

/** Runs `work`, and turns a disk error into a `LockedDirectoryError` or an `UnusableDirectoryError`. */
export async function inDirectory<T>(directory: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    throw unusable(directory, error)
  }
}

export function notEmpty(directory: string, found: string): UnusableDirectoryError {
  const remedy = 'give the new node a directory of its own, or move away what is in this one'
  return new UnusableDirectoryError(directory, `${found}, so it is not empty`, remedy)
}

export function textOf(error: unknown): string {
  const reason = reasonOf(error)
  return reason instanceof Error ? reason.message : String(reason)
}

export function codeOf(error: unknown): unknown {
  const reason = reasonOf(error)
  return reason instanceof Error && 'code' in reason ? reason.code : undefined
}

/**
 * Unwraps the cause of a failure to open a database. `LEVEL_DATABASE_NOT_OPEN` without a cause is a bug: the
 * use of a closed database.
 */
function reasonOf(error: unknown): unknown {
  const isOfOpening = error instanceof Error && 'code' in error && error.code === 'LEVEL_DATABASE_NOT_OPEN'
  return isOfOpening && error.cause instanceof Error ? error.cause : error
}
