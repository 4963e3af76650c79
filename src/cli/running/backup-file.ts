import { open, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { LockkeeperError } from '../../client/index.js'
import { GrpcConnector } from '../../client/session/grpc-connector.js'
import { type ReadBackup, readBackup } from '../../recovery/backup/read.js'
import { diskBackup } from '../../recovery/disk-backup.js'
import { verifyDisk } from '../../recovery/verify-disk.js'
import { exitCodeOf } from '../errors.js'
import { CliError, EXIT } from '../exit-codes.js'
import { assertSound } from './sound-disk.js'

/**
 * Saves the state of the cluster to `file`, from the first of the nodes that can. Rejects with a `CliError`; then an earlier backup in the
 * file is untouched.
 */
export async function saveBackup(addresses: readonly string[], file: string): Promise<ReadBackup> {
  const connector = new GrpcConnector()
  try {
    return await firstOf(addresses, (address) => writeVerified(download(connector, address), file))
  } finally {
    connector.close()
  }
}

/** Saves what the data directory of a stopped node has, and changes nothing there. Rejects as `saveBackup` does. */
export async function saveDiskBackup(directory: string, file: string): Promise<ReadBackup> {
  let backup!: ReadBackup
  const finding = await verifyDisk(directory, async (replayed) => {
    if (replayed.last.index === 0)
      throw new CliError(
        EXIT.noInput,
        `the node in ${directory} never received a log entry: use another node`,
      )
    backup = await writeVerified(diskBackup(replayed), file)
  })
  assertSound(directory, finding)
  return backup
}

async function* download(connector: GrpcConnector, address: string): AsyncGenerator<Uint8Array> {
  for await (const { data } of connector.backup(address)) yield data
}

/** Resolves with the reply of the first node that is available. Rejects with a `CliError` that names all addresses if none is. */
async function firstOf<T>(addresses: readonly string[], ask: (address: string) => Promise<T>): Promise<T> {
  const problems: string[] = []
  for (const address of addresses) {
    try {
      return await ask(address)
    } catch (error) {
      if (!(error instanceof LockkeeperError) || exitCodeOf(error) !== EXIT.unavailable) throw error
      problems.push(`${address}: ${error.message}`)
    }
  }
  throw new CliError(
    EXIT.unavailable,
    `no node could serve the backup (${problems.join('; ')}). Check --connect, and that a majority of the nodes is running`,
  )
}

async function writeVerified(parts: AsyncIterable<Uint8Array>, file: string): Promise<ReadBackup> {
  const partial = `${file}.partial`
  try {
    await write(parts, partial)
    const backup = await readBackup(partial)
    await rename(partial, file)
    await syncDirectory(dirname(resolve(file)))
    return backup
  } catch (error) {
    await rm(partial, { force: true }).catch(() => undefined)
    throw isSystemError(error) ? cannotWrite(file, error) : error
  }
}

async function write(parts: AsyncIterable<Uint8Array>, path: string): Promise<void> {
  // It has the keys of sessions.
  const file = await open(path, 'w', 0o600)
  try {
    for await (const part of parts) await file.writeFile(part)
    await file.sync()
  } finally {
    await file.close()
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory)
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

export function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && 'syscall' in error
}

function cannotWrite(file: string, cause: NodeJS.ErrnoException): CliError {
  const message = `cannot write ${file} (${cause.message}): give the path of a file in an existing directory, and check its permissions and the free space`
  return new CliError(EXIT.fatal, message, { cause })
}
