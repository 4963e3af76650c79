import { createReadStream } from 'node:fs'
import { appendFile, chmod, mkdir, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import {
  auditFilesIn,
  CHAIN_START,
  type ChainEnd,
  chained,
  fileNameOf,
  firstSeqOf,
  hashOf,
  LINE_END,
  recordOf,
} from './chain.js'

export interface AuditFileLimits {
  /** A new file is started when the current one would exceed this size. */
  readonly maxFileBytes: number
  readonly maxFiles: number
}

interface CurrentFile {
  readonly name: string
  readonly bytes: number
  readonly end: ChainEnd
}

/** The files of one node's audit log. Only one process may write to them, and calls must not overlap. */
export class AuditFiles {
  readonly #directory: string
  readonly #limits: AuditFileLimits
  #current: CurrentFile | undefined
  /** The size of an incomplete line that was removed, kept until the removal has been recorded in the log. */
  #removedBytes = 0

  constructor(directory: string, limits: AuditFileLimits) {
    this.#directory = directory
    this.#limits = limits
  }

  /**
   * Appends records from `recordOf` to the chain. If it rejects, none of them is in the log, and they can be
   * appended again.
   */
  async append(records: readonly string[]): Promise<void> {
    const current = this.#current ?? (await this.#open())
    this.#current = current
    const removedBytes = this.#removedBytes
    const note = recordOf({ event: 'incomplete line removed', bytes: removedBytes })
    const { text, end } = chain(current.end, removedBytes > 0 ? [note, ...records] : records)
    const isFull = current.bytes > 0 && current.bytes + text.length > this.#limits.maxFileBytes
    const { name, bytes } = isFull ? { name: fileNameOf(current.end.seq), bytes: 0 } : current
    if (bytes === 0) await this.#makeRoomFor(name)
    await this.#write(name, bytes, text)
    this.#current = { name, bytes: bytes + text.length, end }
    this.#removedBytes = 0
  }

  async #write(name: string, bytes: number, text: Buffer): Promise<void> {
    const path = join(this.#directory, name)
    try {
      await appendFile(path, text, { mode: 0o600 })
    } catch (error) {
      // Remove the partial write. If that fails too, the next call reads the end of the chain from disk
      // again.
      await truncate(path, bytes).catch(() => {
        this.#current = undefined
      })
      throw error
    }
  }

  async #makeRoomFor(next: string): Promise<void> {
    const others = (await auditFilesIn(this.#directory)).filter((name) => name !== next)
    const surplus = Math.max(0, others.length + 1 - this.#limits.maxFiles)
    for (const name of others.slice(0, surplus)) await rm(join(this.#directory, name))
  }

  /** Finds the end of the chain. A crash may have left an incomplete line there, which is removed. */
  async #open(): Promise<CurrentFile> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    await chmod(this.#directory, 0o700)
    const names = await auditFilesIn(this.#directory)
    for (const name of names.reverse()) {
      const path = join(this.#directory, name)
      const { lines, lastLine, bytes, surplus } = await endOf(path)
      if (surplus > 0) await truncate(path, bytes)
      this.#removedBytes += surplus
      if (lines > 0) return { name, bytes, end: { seq: firstSeqOf(name) + lines, prev: hashOf(lastLine) } }
      await rm(path)
    }
    return { name: fileNameOf(CHAIN_START.seq), bytes: 0, end: CHAIN_START }
  }
}

function chain(
  start: ChainEnd,
  records: readonly string[],
): { readonly text: Buffer; readonly end: ChainEnd } {
  let end = start
  const lines = records.map((record) => {
    const line = chained(end, record)
    end = { seq: end.seq + 1, prev: hashOf(line) }
    return line
  })
  return { text: Buffer.from(lines.join('')), end }
}

interface FileEnd {
  readonly lines: number
  /** The last complete line, including its newline. */
  readonly lastLine: Buffer
  /** The size of the file up to its last newline. */
  readonly bytes: number
  /** The number of bytes after the last newline. */
  readonly surplus: number
}

/** Reads a file in parts, so that a large one does not block the event loop. */
async function endOf(path: string): Promise<FileEnd> {
  let lines = 0
  let lastStart = 0
  let bytes = 0
  let size = 0
  for await (const part of createReadStream(path) as AsyncIterable<Buffer>) {
    for (let at = part.indexOf(LINE_END); at >= 0; at = part.indexOf(LINE_END, at + 1)) {
      lines++
      lastStart = bytes
      bytes = size + at + 1
    }
    size += part.length
  }
  const lastLine = await buffer(createReadStream(path, { start: lastStart, end: Math.max(0, bytes - 1) }))
  return { lines, lastLine, bytes, surplus: size - bytes }
}
