/**
 * An audit log is a hash chain. Each line is a JSON object that begins with the hash of the previous line,
 * even across files. Each file is named after the number of its first line.
 */
import { createHash } from 'node:crypto'
import { readdir } from 'node:fs/promises'

/** The number and the `prev` field of the next line to be written. */
export interface ChainEnd {
  /** Lines are numbered from 1. */
  readonly seq: number
  /** The hash of the previous line, or '' for the first line. */
  readonly prev: string
}

export const CHAIN_START: ChainEnd = { seq: 1, prev: '' }

const DIGITS = 15
const FILE_NAME = /^(\d{15})\.jsonl$/
export const LINE_END = 0x0a

export function recordOf(fields: object, timeMs = Date.now()): string {
  return JSON.stringify({ time: new Date(timeMs).toISOString(), ...fields })
}

export function chained({ seq, prev }: ChainEnd, record: string): string {
  return `{"prev":"${prev}","seq":${seq},${record.slice(1)}\n`
}

/** Returns the SHA-256 of a line and its newline in hex, as `tail -n 1 FILE | sha256sum` prints it. */
export function hashOf(line: string | Uint8Array): string {
  return createHash('sha256').update(line).digest('hex')
}

export function fileNameOf(firstSeq: number): string {
  return `${String(firstSeq).padStart(DIGITS, '0')}.jsonl`
}

export function firstSeqOf(fileName: string): number {
  return Number(FILE_NAME.exec(fileName)?.[1])
}

/** The names of the files of an audit log, the oldest first. Rejects if the directory can't be read. */
export async function auditFilesIn(directory: string): Promise<string[]> {
  const names = await readdir(directory)
  return names.filter((name) => FILE_NAME.test(name)).sort()
}

/** Yields the complete lines of a file, each with its newline. */
export function* linesOf(content: Buffer): Generator<Buffer, void> {
  let start = 0
  for (let end = content.indexOf(LINE_END); end >= 0; end = content.indexOf(LINE_END, start)) {
    yield content.subarray(start, end + 1)
    start = end + 1
  }
}
