import { join } from 'node:path'
import { codeOf } from '../files/errors.js'
import { readStored } from '../files/read-file.js'
import { crc32c, unmasked } from './crc32c.js'
import { GAP } from './log-file.js'
import { liveTables } from './manifest.js'
import { Varints } from './varints.js'

/**
 * Verifies LevelDB's tables before the database is opened. LevelDB does not verify block checksums when it
 * merges tables, so an altered block would get a valid checksum in the new table, or abort the process.
 *
 * A table consists of blocks, each with a trailer, and a footer. The index block has the handle (offset and
 * size) of every data block, and the metaindex block has the remaining handles. See doc/table_format.md in
 * LevelDB.
 */
const FOOTER_BYTES = 48
const MAGIC = Buffer.from('57fb808b247547db', 'hex')
/** A block's trailer holds its compression type and its checksum. */
const TRAILER_BYTES = 5
/** A node writes uncompressed blocks, but another program that opens the database may compress them. */
const UNCOMPRESSED = 0
const KEY_TRAILER_BYTES = 8
/** LevelDB's type tag for a put, as opposed to a deletion. */
export const PUT = 1

interface BlockHandle {
  readonly offset: number
  readonly size: number
}

export type RecoverableRow = readonly [key: string, value: Buffer]

/**
 * Describes the first damaged table of the database at `location`, if there is one. Yields to the event loop
 * between tables.
 */
export async function faultInTables(location: string): Promise<string | undefined> {
  for (const number of (await liveTables(location)).keys()) {
    const name = tableName(number)
    const fault = await faultInFile(join(location, name))
    if (fault !== undefined) return `table ${name}: ${fault}`
  }
  return undefined
}

export function tableName(number: number): string {
  return `${String(number).padStart(6, '0')}.ldb`
}

async function faultInFile(path: string): Promise<string | undefined> {
  try {
    return faultInTable(await readStored(path))
  } catch (error) {
    if (error instanceof RangeError) return 'it points beyond its end'
    // LevelDB reports a missing table by itself.
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

function faultInTable(table: Buffer): string | undefined {
  const footerAt = table.length - FOOTER_BYTES
  if (footerAt < 0 || !table.subarray(-MAGIC.length).equals(MAGIC)) return 'it has no footer'
  const footer = new Varints(table.subarray(footerAt))
  for (const index of [handleIn(footer), handleIn(footer)]) {
    const fault = faultInBlock(table, index) ?? faultInBlocksOf(table, index)
    if (fault !== undefined) return fault
  }
  return undefined
}

/**
 * Yields the rows in the intact blocks of a table, without deletions. Yields `GAP` if the index or the first
 * block can't be read.
 */
export function* rowsOfTable(table: Buffer): Generator<RecoverableRow | typeof GAP> {
  const blocks = dataBlocksOf(table)
  if (blocks === undefined) yield GAP
  for (const [k, { offset, size }] of (blocks ?? []).entries()) {
    if (isReadable(table, { offset, size })) yield* valuesIn(table.subarray(offset, offset + size))
    else if (k === 0) yield GAP
  }
}

/** Returns undefined if the index block can't be read. */
function dataBlocksOf(table: Buffer): BlockHandle[] | undefined {
  const footerAt = table.length - FOOTER_BYTES
  if (footerAt < 0) return undefined
  try {
    const footer = new Varints(table.subarray(footerAt))
    handleIn(footer)
    const index = handleIn(footer)
    if (!isReadable(table, index)) return undefined
    return handlesIn(table.subarray(index.offset, index.offset + index.size))
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

function isReadable(table: Buffer, block: BlockHandle): boolean {
  const { offset, size } = block
  const isInside = offset + size + TRAILER_BYTES <= table.length
  return isInside && faultInBlock(table, block) === undefined && table[offset + size] === UNCOMPRESSED
}

/** A stored key ends with 8 extra bytes, the first of which is the type of the change. */
function* valuesIn(block: Buffer): Generator<RecoverableRow> {
  for (const [key, value] of rowsIn(block)) {
    const end = key.length - KEY_TRAILER_BYTES
    if (key[end] === PUT) yield [key.toString('utf8', 0, end), value]
  }
}

function faultInBlocksOf(table: Buffer, index: BlockHandle): string | undefined {
  const { offset, size } = index
  if (table[offset + size] !== UNCOMPRESSED) return undefined
  for (const block of handlesIn(table.subarray(offset, offset + size))) {
    const fault = faultInBlock(table, block)
    if (fault !== undefined) return fault
  }
  return undefined
}

function faultInBlock(table: Buffer, { offset, size }: BlockHandle): string | undefined {
  const stored = unmasked(table.readUInt32LE(offset + size + 1))
  if (crc32c(table.subarray(offset, offset + size + TRAILER_BYTES - 4)) === stored) return undefined
  return `the checksum of the block at byte ${offset} does not match`
}

function handlesIn(block: Buffer): BlockHandle[] {
  return [...rowsIn(block)].map(([, value]) => handleIn(new Varints(value)))
}

/**
 * Each row has three lengths (shared key prefix, rest of the key, value), then the rest of the key and the
 * value. Restart points follow the last row.
 */
function* rowsIn(block: Buffer): Generator<readonly [key: Buffer, value: Buffer]> {
  const restarts = block.readUInt32LE(block.length - 4)
  const rows = new Varints(block.subarray(0, block.length - 4 * (restarts + 1)))
  let key = Buffer.alloc(0)
  while (!rows.isAtEnd) {
    const shared = rows.next()
    const keyBytes = rows.next()
    const valueBytes = rows.next()
    key = Buffer.concat([key.subarray(0, shared), rows.take(keyBytes)])
    yield [key, rows.take(valueBytes)]
  }
}

function handleIn(varints: Varints): BlockHandle {
  return { offset: varints.next(), size: varints.next() }
}
