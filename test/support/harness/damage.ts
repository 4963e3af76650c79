import assert from 'node:assert/strict'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Segment } from '../../../src/storage/log/segment.js'
import { WriteCounter } from '../../../src/storage/log/write-counter.js'
import { eventually } from './eventually.js'

/** Flips the first occurrence of the text in the log. */
export async function flipByteOf(text: string, directory: string): Promise<void> {
  const found = (await segmentsIn(directory)).find(({ bytes }) => bytes.includes(text))
  assert.ok(found, `${text} is in the log of ${directory}`)
  await flip(found.path, found.bytes, found.bytes.indexOf(text))
}

/** In the middle of the file. */
export async function flipByteOfFile(path: string): Promise<void> {
  const bytes = await readFile(path)
  await flip(path, bytes, bytes.length >> 1)
}

/** Flips a byte of the record that comes after this share of all records. */
export async function flipByteOfLog(directory: string, share = 0.5): Promise<void> {
  const records = await recordsOfLog(directory)
  const { path, bytes, at } = records[Math.floor(share * (records.length - 1))]!
  await flip(path, bytes, at + 20)
}

/** In the middle of the newest checkpoint. */
export async function flipByteOfCheckpoint(directory: string): Promise<void> {
  const [records] = (await readdir(directory)).filter((name) => name.startsWith('records-'))
  const { path, bytes } = await largest(join(directory, records!))
  await flip(path, bytes, bytes.length >> 1)
}

/** The last records read as zeros: by default, half of them. */
export async function zeroTailOfLog(directory: string, count?: number): Promise<void> {
  const records = await recordsOfLog(directory)
  const lost = records.slice(count === undefined ? records.length >> 1 : -count)
  for (const [k, { path, bytes, at }] of lost.entries())
    if (path !== lost[k - 1]?.path) await writeFile(path, bytes.fill(0, at))
}

/** Resolves when the write counter of a running node includes all writes so far. Until then their loss looks like a torn write. */
export async function writesAreCounted(directory: string): Promise<void> {
  const segments = (await Segment.list(join(directory, 'db'))).slice(-2)
  const contents = await Promise.all(segments.map((segment) => segment.read()))
  await eventually('the writes are counted', 20_000, async () => {
    const counter = (await WriteCounter.open(directory))!
    await counter.close()
    return contents.every(({ newestWrite }) => newestWrite <= counter.acknowledged) || undefined
  })
}

/** Where each record begins, oldest first. */
export async function recordsOfLog(directory: string) {
  return (await segmentsIn(directory)).flatMap(({ path, bytes, marker }) => {
    const records = []
    for (let at = bytes.indexOf(marker); at >= 0; at = bytes.indexOf(marker, at + 1))
      records.push({ path, bytes, at })
    return records
  })
}

export async function segmentsIn(directory: string) {
  const segments = await Segment.list(join(directory, 'db'))
  return await Promise.all(
    segments.map(async ({ path, marker }) => ({ path, marker, bytes: await readFile(path) })),
  )
}

async function largest(location: string): Promise<{ path: string; bytes: Buffer }> {
  const paths = (await readdir(location)).map((name) => join(location, name))
  const files = await Promise.all(paths.map(async (path) => ({ path, bytes: await readFile(path) })))
  return files.reduce((most, file) => (file.bytes.length > most.bytes.length ? file : most))
}

async function flip(path: string, bytes: Buffer, at: number): Promise<void> {
  bytes[at]! ^= 1
  await writeFile(path, bytes)
}
