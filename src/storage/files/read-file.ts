import { open, readFile } from 'node:fs/promises'
import { constants } from 'node:os'
import { basename, dirname } from 'node:path'
import { DamagedLogError } from '../../replica/ports/disk-errors.js'

/** A Linux error number for which Node.js has no constant. */
const EUCLEAN = 117
/** The errors that report a bad sector, or a checksum mismatch in the file system. */
const BAD_DATA = [constants.errno.EIO, constants.errno.EBADMSG, EUCLEAN]
const PAGE_BYTES = 4096
/** The filler for lost pages. Zeros would look like space that was never written. */
const GARBAGE = 0xff

export type FileReader = (path: string) => Promise<Buffer>

export class UnreadableFileError extends DamagedLogError {
  constructor(path: string, cause: Error) {
    const name = `${basename(dirname(path))}/${basename(path)}`
    super(`the file '${name}' is damaged: the disk can't read it (${cause.message})`, { cause })
  }
}

/** Rejects with an `UnreadableFileError` if the disk has lost part of the file. */
export async function readStored(path: string): Promise<Buffer> {
  try {
    return await readFile(path)
  } catch (error) {
    throw isBadData(error) ? new UnreadableFileError(path, error) : error
  }
}

/**
 * Reads what is left of a file. Each page that the disk has lost is filled with bytes that pass no checksum.
 */
export async function readRemains(path: string): Promise<Buffer> {
  return (
    (await readFile(path).catch(ignoreBadData)) ??
    (await readPages(path).catch(ignoreBadData)) ??
    Buffer.alloc(PAGE_BYTES, GARBAGE)
  )
}

async function readPages(path: string): Promise<Buffer> {
  await using file = await open(path)
  const bytes = Buffer.alloc((await file.stat()).size, GARBAGE)
  for (let at = 0; at < bytes.length; at += PAGE_BYTES)
    await file.read(bytes, at, Math.min(PAGE_BYTES, bytes.length - at), at).catch(ignoreBadData)
  return bytes
}

function ignoreBadData(error: unknown): undefined {
  if (!isBadData(error)) throw error
}

function isBadData(error: unknown): error is Error {
  return error instanceof Error && 'errno' in error && BAD_DATA.includes(-Number(error.errno))
}
