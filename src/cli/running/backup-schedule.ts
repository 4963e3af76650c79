import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../platform/error-message.js'
import { exitCodeOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { printError } from '../printing/print.js'
import { type SavedBackup, saveBackup } from './backup-file.js'
import { isSystemError } from './backup-target.js'

export interface BackupSchedule {
  readonly addresses: readonly string[]
  /** It is created if it is missing. */
  readonly directory: string
  readonly everyMs: number
  /** How many backups are kept. */
  readonly keep: number
}

/** With the time in UTC, so that the names are in order of time. */
const NAME = /^lockkeeper-\d{8}T\d{6}Z$/
/** After a failure, the next attempt comes earlier than the next backup. */
const RETRY_MS = 60_000

/** Saves a backup regularly until `signal` is aborted, and deletes the oldest ones. Failures are printed, and do not end it. */
export async function saveRegularly(
  { addresses, directory, everyMs, keep }: BackupSchedule,
  onSaved: (file: string, backup: SavedBackup) => void,
  signal: AbortSignal,
): Promise<void> {
  if (directory === '-') throw new CliError(EXIT.usage, '--every needs a directory, not stdout')
  await mkdir(directory, { recursive: true }).catch((error: Error) => {
    throw new CliError(EXIT.fatal, `cannot use ${directory} as a directory for backups: ${error.message}`)
  })
  while (!signal.aborted) {
    let waitMs = everyMs
    try {
      const file = join(directory, nameAt(new Date()))
      onSaved(file, await saveBackup(addresses, file))
    } catch (error) {
      if (exitCodeOf(error) === undefined && !isSystemError(error)) throw error
      printError(`no backup was saved: ${messageOf(error)}`)
      waitMs = Math.min(everyMs, RETRY_MS)
    }
    await deleteOldest(directory, keep).catch((error: Error) =>
      printError(`old backups were not deleted: ${error.message}`),
    )
    await sleep(waitMs, undefined, { signal }).catch(() => undefined)
  }
}

async function deleteOldest(directory: string, keep: number): Promise<void> {
  const names = (await readdir(directory)).filter((name) => NAME.test(name)).sort()
  for (const name of names.slice(0, -keep)) await rm(join(directory, name), { force: true })
}

function nameAt(date: Date): string {
  return `lockkeeper-${date.toISOString().replace(/[-:]|\.\d+/g, '')}`
}
