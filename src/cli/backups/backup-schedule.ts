import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Route } from '../../client/connection/route.js'
import { DamagedBackupError } from '../../cluster/recovery/backup/format.js'
import { verifyBackup } from '../../cluster/recovery/backup/read.js'
import { messageOf } from '../../platform/error-message.js'
import { exitCodeOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { printError } from '../printing/print.js'
import { type SavedBackup, saveBackup } from './backup-file.js'
import { isSystemError } from './backup-target.js'
import { followMembers } from './follow-members.js'

export interface BackupSchedule {
  readonly addresses: readonly string[]
  /** The directory is created if it is missing. */
  readonly directory: string
  readonly everyMs: number
  readonly keep: number
}

/** Backup files are named by their UTC time, so the names sort chronologically. */
const NAME = /^lockkeeper-\d{8}T\d{6}Z$/
/** The longest wait before a failed backup is retried. */
const RETRY_MS = 60_000
/** The origin that `originOf` reports for a damaged file. */
const DAMAGED = 'damaged'

/**
 * Saves a backup regularly and deletes the oldest ones, until `signal` is aborted. Prints expected failures
 * and continues.
 */
export async function saveRegularly(
  { addresses, directory, everyMs, keep }: BackupSchedule,
  onSaved: (file: string, backup: SavedBackup) => void,
  signal: AbortSignal,
): Promise<void> {
  await prepare(directory)
  const origins = new Map<string, string>()
  const route = new Route(addresses)
  using cleanup = new DisposableStack()
  void followMembers(route, cleanup.adopt(new AbortController(), (over) => over.abort()).signal)
  while (!signal.aborted) {
    let waitMs = everyMs
    try {
      const file = join(directory, nameAt(new Date()))
      onSaved(
        file,
        await saveBackup([...new Set([route.next(), ...route.addresses])], file, (address) =>
          route.expectedAt(address),
        ),
      )
    } catch (error) {
      if (exitCodeOf(error) === undefined && !isSystemError(error)) throw error
      printError(`no backup was saved: ${messageOf(error)}`)
      waitMs = Math.min(everyMs, RETRY_MS)
    }
    await deleteOldest(directory, keep, origins).catch((error: Error) =>
      printError(`old backups were not deleted: ${error.message}`),
    )
    await sleep(waitMs, undefined, { signal }).catch(() => undefined)
  }
}

/**
 * Saves one backup and deletes the oldest ones, for an external scheduler. Rejects if no backup was saved.
 */
export async function saveOnce(
  { addresses, directory, keep }: Omit<BackupSchedule, 'everyMs'>,
  onSaved: (file: string, backup: SavedBackup) => void,
): Promise<void> {
  await prepare(directory)
  const file = join(directory, nameAt(new Date()))
  onSaved(file, await saveBackup(addresses, file))
  await deleteOldest(directory, keep, new Map())
}

async function prepare(directory: string): Promise<void> {
  if (directory === '-') throw new CliError(EXIT.usage, '--every and --keep need a directory, not stdout')
  await mkdir(directory, { recursive: true }).catch((error: Error) => {
    throw new CliError(EXIT.fatal, `cannot use ${directory} as a directory for backups: ${error.message}`)
  })
}

/**
 * Deletes all but the newest `keep` backups. Unreadable files stay. So does the newest backup of each origin
 * (cluster id and founding id), or backups of an empty replacement cluster could displace all real ones.
 * `origins` caches each file's origin.
 */
async function deleteOldest(directory: string, keep: number, origins: Map<string, string>): Promise<void> {
  const names = (await readdir(directory))
    .filter((name) => NAME.test(name))
    .sort()
    .reverse()
  for (const name of origins.keys()) if (!names.includes(name)) origins.delete(name)
  if (names.length <= keep) return
  const seen = new Set<string>()
  for (const [age, name] of names.entries()) {
    const file = join(directory, name)
    try {
      const origin = origins.get(name) ?? (await originOf(file))
      origins.set(name, origin)
      if (age >= keep && (seen.has(origin) || origin === DAMAGED)) await rm(file, { force: true })
      seen.add(origin)
    } catch (error) {
      printError(`${file} was not deleted: ${messageOf(error)}`)
    }
  }
}

async function originOf(file: string): Promise<string> {
  try {
    const { header, foundingId } = await verifyBackup(file)
    return `${header.clusterId}/${foundingId}`
  } catch (error) {
    if (error instanceof DamagedBackupError) return DAMAGED
    throw error
  }
}

function nameAt(date: Date): string {
  return `lockkeeper-${date.toISOString().replace(/[-:]|\.\d+/g, '')}`
}
