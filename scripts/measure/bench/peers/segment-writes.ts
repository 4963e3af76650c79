/**
 * Lockkeeper fills each segment of its log with zeros before it uses it, and writes a packed copy afterwards. On an idle node,
 * each happens once in several minutes, so a short round would either miss or overstate them.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { paddingAfter } from '../../../../src/storage/log/sectors.js'

const BLOCK_BYTES = 1 + paddingAfter(1)

/** The content of each file, by its path. */
export type Segments = ReadonlyMap<string, Buffer>

export function readSegments(directories: readonly string[]): Segments {
  const paths = directories.flatMap((directory) =>
    readdirSync(directory).map((name) => join(directory, name)),
  )
  return new Map(paths.filter((path) => path.endsWith('.segment')).map((path) => [path, readOrEmpty(path)]))
}

/**
 * The zeros and the packed copies of the blocks that were written between the two readings. It is NaN if a segment was
 * filled or packed meanwhile, because the device has then counted a part of that work itself.
 */
export function segmentShareBytes(before: Segments, after: Segments): number {
  let bytes = 0
  for (const [path, content] of after) {
    const old = before.get(path)
    if (old?.length !== content.length) return Number.NaN
    for (let at = 0; at < content.length; at += BLOCK_BYTES) {
      const block = content.subarray(at, at + BLOCK_BYTES)
      if (!block.equals(old.subarray(at, at + BLOCK_BYTES)))
        bytes += BLOCK_BYTES + block.toString('latin1').replaceAll('\0', ' ').trimEnd().length
    }
  }
  return bytes
}

/** A node removes old segments at any time. */
function readOrEmpty(path: string): Buffer {
  try {
    return readFileSync(path)
  } catch {
    return Buffer.alloc(0)
  }
}
