import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { exists, syncDirectory } from '../files/directory.js'
import { inDirectory } from '../files/errors.js'

/**
 * A process creates this file when it finds that its node is running elsewhere. The file stays until an
 * operator deletes it.
 */
export const RUNS_ELSEWHERE = 'runs-elsewhere'

/**
 * Creates the `RUNS_ELSEWHERE` file, with a `note` for the operator. Rejects with an
 * `UnusableDirectoryError`.
 */
export function recordRunsElsewhere(directory: string, note: string): Promise<void> {
  return inDirectory(directory, async () => {
    await writeFile(join(directory, RUNS_ELSEWHERE), `${note}\n`, { mode: 0o600, flush: true })
    await syncDirectory(directory)
  })
}

/** Rejects with an `UnusableDirectoryError`. */
export function runsElsewhere(directory: string): Promise<boolean> {
  return inDirectory(directory, () => exists(join(directory, RUNS_ELSEWHERE)))
}
