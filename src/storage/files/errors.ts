import { DataError } from '../../platform/data-error.js'
import { FailedDiskError } from '../../replica/ports/disk-errors.js'

/** Why a node can't use its data directory. Each message says what to do, here and nowhere else. */

/** The data directory belongs to another node or another cluster. */
export class ForeignDataError extends DataError {
  override readonly name = 'ForeignDataError'

  constructor(directory: string, owner: string, expected: string) {
    super(
      `data directory ${directory} belongs to ${owner}, and this is ${expected}: correct the configuration, or use the data directory of ${expected}`,
    )
  }
}

/** Another process has the data directory open. */
export class LockedDirectoryError extends DataError {
  override readonly name = 'LockedDirectoryError'

  constructor(directory: string, options: ErrorOptions) {
    super(
      `data directory ${directory} is in use by another process: stop that process, or give this node a directory of its own`,
      options,
    )
  }
}

/** The data directory can't be created, read or written, or not by a new node, because it is not empty. */
export class UnusableDirectoryError extends DataError {
  override readonly name = 'UnusableDirectoryError'

  constructor(directory: string, reason: string, remedy: string, options?: ErrorOptions) {
    super(`data directory ${directory} can't be used (${reason}): ${remedy}`, options)
  }
}

/** As LevelDB and Node.js write it. */
const FULL = /No space left|ENOSPC/
const FAILING = /Input\/output error|\bEIO\b/
/** Node.js names the call that has failed, and LevelDB only the path. */
const UNSYNCABLE = /\b(EINVAL|ENOTSUP)\b.*sync|IO error: .*: (Invalid argument|Operation not supported)/
/** What LevelDB reports of the disk. Its other codes are about wrong calls. */
const REPORTS: readonly unknown[] = ['LEVEL_CORRUPTION', 'LEVEL_IO_ERROR', 'LEVEL_LOCKED']
/** What the process lacks, and not the disk: the next process may read what this one can't. */
const LACKS = /Too many open files|Permission denied|Cannot allocate memory/

/** Whether the operating system or LevelDB reports that the disk can't be used. Any other error is a bug, and passed on as it is. */
export function isDiskError(error: unknown): error is Error {
  const isOfOpening = reasonOf(error) !== error
  return isOfOpening || REPORTS.includes(codeOf(error)) || (error instanceof Error && 'errno' in error)
}

/** Reading met bytes that LevelDB can't make sense of, or files that are gone. */
export function isUnreadable(error: unknown): boolean {
  const code = codeOf(error)
  return code === 'LEVEL_CORRUPTION' || (code === 'LEVEL_IO_ERROR' && !LACKS.test(textOf(error)))
}

/** To be thrown if a read failed. `damaged` makes the error for data that can't be read. */
export function failedRead(error: unknown, damaged: (what: string, options: ErrorOptions) => Error): unknown {
  return isUnreadable(error) ? damaged("LevelDB can't read it", { cause: error }) : failedDisk(error)
}

/** To be thrown if a write failed; after one failure a store refuses every further one with the same. */
export function failedDisk(error: unknown): unknown {
  return isDiskError(error) ? new FailedDiskError(textOf(error), { cause: error }) : error
}

/** To be thrown if `directory` can't be used. It may be whole. */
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

/** Does `work` in the data directory. If the disk can't be used, rejects with a `LockedDirectoryError` or an `UnusableDirectoryError`. */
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

/** What the operating system or LevelDB says. */
export function textOf(error: unknown): string {
  const reason = reasonOf(error)
  return reason instanceof Error ? reason.message : String(reason)
}

export function codeOf(error: unknown): unknown {
  const reason = reasonOf(error)
  return reason instanceof Error && 'code' in reason ? reason.code : undefined
}

/** Why a database could not be opened is in the cause. Without one it has been closed: a wrong call. */
function reasonOf(error: unknown): unknown {
  const isOfOpening = error instanceof Error && 'code' in error && error.code === 'LEVEL_DATABASE_NOT_OPEN'
  return isOfOpening && error.cause instanceof Error ? error.cause : error
}
