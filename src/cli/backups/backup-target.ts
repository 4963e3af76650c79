/** A backup goes either to a file, which only a complete backup replaces, or to a stream. */
import { fstatSync, type Stats } from 'node:fs'
import { open, readlink, realpath, rename, rm, stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { type VerifiedBackup, verifyBackup } from '../../cluster/recovery/backup/read.js'
import { CliError, EXIT } from '../exit-codes.js'

export interface BackupTarget {
  readonly isStdout: boolean
  /** False once a stream has received bytes, which cannot be taken back. */
  readonly canStartOver: boolean
  /** Rejects with a `CliError`, a `DamagedBackupError`, or the error of `parts`. */
  write(parts: AsyncIterable<Uint8Array>): Promise<VerifiedBackup>
  close(): Promise<void>
}

/**
 * Opens a file, pipe or device for a backup; `-` is stdout. Follows links, and waits until a pipe has a
 * reader.
 */
export function openBackupTarget(file: string): Promise<BackupTarget> {
  return writing(file, async () => {
    const found = file === '-' ? undefined : await stat(file).catch(undefinedIfMissing)
    if (file === '-' || (found !== undefined && isStdout(found))) return stdoutTarget()
    if (found === undefined || found.isFile()) return fileTarget(file)
    const handle = await open(file, 'w')
    const put = (part: Uint8Array): Promise<void> => writing(file, () => handle.writeFile(part))
    return new StreamTarget(file, false, put, () => handle.close())
  })
}

/**
 * True if the file is our stdout, as `/dev/stdout` is. A device such as `/dev/null` does not count, because
 * it may be stdout by coincidence.
 */
function isStdout(found: Stats): boolean {
  const { dev, ino } = fstatSync(process.stdout.fd)
  return found.dev === dev && found.ino === ino && (process.stdout.isTTY || !found.isCharacterDevice())
}

function stdoutTarget(): BackupTarget {
  if (process.stdout.isTTY)
    throw new CliError(
      EXIT.usage,
      'a backup is binary, and stdout is a terminal: redirect it, or give a file',
    )
  // There is no need to reject, because a failed write ends the process: see `run-and-exit.ts`.
  const put = (part: Uint8Array): Promise<void> =>
    new Promise((done) => process.stdout.write(part, (error) => error ?? done()))
  return new StreamTarget('the backup', true, put, async () => {})
}

class StreamTarget implements BackupTarget {
  canStartOver = true

  constructor(
    readonly name: string,
    readonly isStdout: boolean,
    readonly put: (part: Uint8Array) => Promise<void>,
    readonly close: () => Promise<void>,
  ) {}

  write(parts: AsyncIterable<Uint8Array>): Promise<VerifiedBackup> {
    return verifyBackup({ name: this.name, parts: this.#passOn(parts) })
  }

  async *#passOn(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const part of parts) {
      this.canStartOver = false
      await this.put(part)
      yield part
    }
  }
}

function fileTarget(file: string): BackupTarget {
  return {
    isStdout: false,
    canStartOver: true,
    write: (parts) => writing(file, async () => await replaceFile(await followLinks(file), parts)),
    close: async () => {},
  }
}

/**
 * Resolves links like `realpath`, but also to a file that does not exist yet. The caller's `stat` has ruled
 * out a cycle.
 */
async function followLinks(path: string): Promise<string> {
  const next = await readlink(path).catch(() => undefined)
  return next === undefined ? path : await followLinks(resolve(await realpath(dirname(path)), next))
}

async function replaceFile(file: string, parts: AsyncIterable<Uint8Array>): Promise<VerifiedBackup> {
  const partial = `${file}.partial`
  try {
    await rm(partial, { force: true })
    await writeNew(partial, parts)
    const backup = await verifyBackup(partial)
    await rename(partial, file)
    await syncDirectory(dirname(resolve(file)))
    return backup
  } catch (error) {
    await rm(partial, { force: true }).catch(() => undefined)
    throw error
  }
}

async function writeNew(path: string, parts: AsyncIterable<Uint8Array>): Promise<void> {
  // A backup contains session keys, so only its owner may read it.
  const file = await open(path, 'wx', 0o600)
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

function undefinedIfMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
  return undefined
}

async function writing<T>(file: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (cause) {
    if (!isSystemError(cause)) throw cause
    throw new CliError(EXIT.fatal, `cannot write ${file} (${cause.message}): ${remedyFor(cause)}`, { cause })
  }
}

function remedyFor({ code, syscall }: NodeJS.ErrnoException): string {
  if (code === 'EPIPE') return 'the program that reads it has ended, and has no complete backup'
  if (syscall === 'fsync' && (code === 'EINVAL' || code === 'ENOTSUP'))
    return 'its file system cannot sync it or its directory, so write the backup to a local disk, and copy it'
  return 'give the path of a file in an existing directory, and check its permissions and the free space'
}

export function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && 'syscall' in error
}
