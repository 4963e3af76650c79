import { createReadStream } from 'node:fs'
import type { Machine } from '../../../machine/machine.js'
import { isDroppedByRestore } from '../../../machine/records/kept-records.js'
import { SUMMARY_KEY } from '../../../machine/records/records.js'
import { laterFormat } from '../../../platform/other-format-error.js'
import { DamagedSnapshotError } from '../../../replica/ports/snapshot.js'
import { MachineRestorer, orLaterFormat } from '../../../replica/record-codec.js'
import { SnapshotUnpacker } from '../../../storage/checkpoints/index.js'
import { OldUnpacker } from '../../format-0/backup.js'
import { type BackupHeader, damaged, FORMAT } from './format.js'
import { Frames } from './frames.js'

/** The path of a file or pipe, or a stream of bytes with a name for error messages. */
export type BackupSource = string | { readonly name: string; readonly parts: AsyncIterable<Uint8Array> }

export interface VerifiedBackup {
  readonly header: BackupHeader
  /** The founding id of the cluster that was backed up, or 0 if it had none. */
  readonly foundingId: number
  readonly bytes: number
  /** SHA-256 of the file in hexadecimal, as `sha256sum` prints it. */
  readonly checksum: string
}

export interface ReadBackup extends VerifiedBackup {
  /** The machine, with only the records that a restore keeps: see `AFTER_RESTORE`. */
  readonly machine: Machine
}

type BackupContent = Pick<ReadBackup, 'header' | 'machine'>
type IsWanted = (key: string) => boolean

/**
 * Reads and verifies a whole backup in one pass. Rejects with a `DamagedBackupError`, an `OtherFormatError`,
 * or the error of the source.
 */
export function readBackup(source: BackupSource): Promise<ReadBackup> {
  return read(source, (key) => !isDroppedByRestore(key))
}

/** Verifies a backup as `readBackup` does, but in constant memory. */
export function verifyBackup(source: BackupSource): Promise<VerifiedBackup> {
  return read(source, (key) => key === SUMMARY_KEY)
}

export function nameOf(source: BackupSource): string {
  return typeof source === 'string' ? source : source.name
}

async function read(source: BackupSource, isWanted: IsWanted): Promise<ReadBackup> {
  const parts = typeof source === 'string' ? createReadStream(source) : source.parts
  const frames = new Frames(nameOf(source), parts)
  try {
    const format = await frames.preface()
    const content = await parse(format, frames, isWanted).catch(async (error: unknown) => {
      // Altered bytes can cause any error, so a wrong checksum is reported first.
      if (error !== frames.sourceError) await frames.finish()
      if (!FORMAT_ERRORS.some((kind) => error instanceof kind)) throw error
      throw damaged(frames.name, (error as Error).message, { cause: error })
    })
    return { ...content, foundingId: content.machine.founding.id, ...(await frames.finish()) }
  } finally {
    await frames.close()
  }
}

/** These errors mean that the content is damaged even though the file's checksum matches. */
const FORMAT_ERRORS = [DamagedSnapshotError, RangeError, SyntaxError]

async function parse(format: number, frames: Frames, isWanted: IsWanted): Promise<BackupContent> {
  const { name } = frames
  if (format > FORMAT) throw laterFormat(`${name} has format ${format}, and this version reads ${FORMAT}`)
  if (format !== FORMAT) throw damaged(name, `it has format ${format}, and this version reads ${FORMAT}`)
  const header = JSON.parse((await frames.next()).toString()) as BackupHeader
  if (Number.isNaN(Date.parse(header.takenAt)))
    throw damaged(name, 'its header does not say when it was taken')
  const machine = await unpack(header, frames, isWanted)
  const { at, claims } = machine
  if (at === header.at && claims.nextToken === header.nextToken) return { header, machine }
  throw damaged(name, `its header says token ${header.nextToken}, its records say ${claims.nextToken}`)
}

async function unpack(header: BackupHeader, frames: Frames, isWanted: IsWanted): Promise<Machine> {
  const first = await frames.next()
  const unpacker = OldUnpacker.of(header, first) ?? new SnapshotUnpacker(header)
  const restorer = new MachineRestorer()
  for (let chunk = first; ; chunk = await frames.next()) {
    const records = unpacker.take(chunk).filter(({ key }) => isWanted(key))
    orLaterFormat(() => restorer.take(records))
    if (await frames.isAtEnd()) break
  }
  unpacker.finish()
  return orLaterFormat(() => restorer.finish())
}
