import { join } from 'node:path'
import { codeOf } from '../files/errors.js'
import { readStored } from '../files/read-file.js'
import { crc32c, unmasked } from './crc32c.js'
import { GAP } from './log-file.js'
import { liveTables } from './manifest.js'
import { Varints } from './varints.js'

/**
 * LevelDB checksums the blocks of its tables, and verifies none of them when it merges tables: an altered block gets a
 * valid checksum in the new table, or ends the process by a failed assertion. So they are verified before it is opened.
 *
 * A table is blocks, each with a trailer, then the footer. The index block has the handle (offset, size) of every data
 * block, the metaindex block those of the others. (doc/table_format.md of LevelDB)
 */
const FOOTER_BYTES = 48
const MAGIC = Buffer.from('57fb808b247547db', 'hex')
/** Kind of compression, checksum. */
const TRAILER_BYTES = 5
/** As this node writes them. Any other program that opens the database may compress its tables. */
const UNCOMPRESSED = 0
const KEY_TRAILER_BYTES = 8
/** The kind of a change that is not a deletion. */
export const PUT = 1

interface BlockHandle {
  readonly offset: number
  readonly size: number
}

export type RecoverableRow = readonly [key: string, value: Buffer]

/** What is wrong with a table of the database at `location`; undefined if nothing is. Takes a turn of the event loop for each table. */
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
    // LevelDB knows which files it needs.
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
 * The rows in the intact blocks of a table, without deleted ones. There is a gap where its first rows, or all of them, can't be
 * read. Bytes that are not a table are one gap.
 */
export function* rowsOfTable(table: Buffer): Generator<RecoverableRow | typeof GAP> {
  const blocks = dataBlocksOf(table)
  if (blocks === undefined) yield GAP
  for (const [k, { offset, size }] of (blocks ?? []).entries()) {
    if (isReadable(table, { offset, size })) yield* valuesIn(table.subarray(offset, offset + size))
    else if (k === 0) yield GAP
  }
}

/** Undefined if the index can't be read. */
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

/** A key ends with 64 bits, little-endian, of which the lowest eight are the kind of the change. */
function* valuesIn(block: Buffer): Generator<RecoverableRow> {
  for (const [key, value] of rowsIn(block)) {
    const end = key.length - KEY_TRAILER_BYTES
    if (key[end] === PUT) yield [key.toString('utf8', 0, end), value]
  }
}

/** In the blocks to which the rows of `index` point. */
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

/** A row: bytes of the key that it shares with the row before, other bytes of the key, bytes of the value, key, value. Restart points follow. */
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
