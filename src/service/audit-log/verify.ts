import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { auditFilesIn, CHAIN_START, firstSeqOf, hashOf, linesOf } from './chain.js'

export interface VerifiedAuditLog {
  readonly files: number
  readonly lines: number
  /** The number of the first line, which is above 1 if older files have been deleted. */
  readonly from: number
  /** The hash of the last line. */
  readonly hash: string
  /** The breaks in the chain. Each message begins with the file and line. */
  readonly problems: readonly string[]
}

/**
 * Checks that each line of an audit log has the hash of the previous line. An incomplete last line is
 * ignored, because the node may be writing it. Resolves with undefined if the directory has no audit log, and
 * rejects if a file can't be read.
 */
export async function verifyAuditLog(directory: string): Promise<VerifiedAuditLog | undefined> {
  const names = await auditFilesIn(directory)
  const from = firstSeqOf(names[0] ?? '')
  const check = new ChainCheck(from)
  for (const name of names) {
    const path = join(directory, name)
    let lineInFile = 0
    for (const line of linesOf(await readFile(path))) check.next(line, `${path}:${++lineInFile}`)
  }
  const { lines, hash = '', problems } = check
  return lines === 0 ? undefined : { files: names.length, lines, from, hash, problems }
}

class ChainCheck {
  readonly problems: string[] = []
  lines = 0
  /** The hash of the previous line, or undefined if that line's file has been deleted. */
  hash: string | undefined
  #seq: number
  #placeBefore = 'the beginning'

  constructor(from: number) {
    this.#seq = from
    if (from === CHAIN_START.seq) this.hash = CHAIN_START.prev
  }

  next(line: Buffer, place: string): void {
    const { prev, seq } = fieldsOf(line)
    const isNext = this.hash === undefined ? seq === this.#seq : prev === this.hash
    if (!isNext) this.problems.push(`${place}: ${this.#problemWith(seq)}`)
    this.lines++
    this.hash = hashOf(line)
    this.#seq = (seq ?? this.#seq) + 1
    this.#placeBefore = place
  }

  #problemWith(seq: number | undefined): string {
    const expected = this.#seq
    if (seq === undefined) return 'this is not a line of an audit log'
    if (seq < expected) return `line ${seq} is in the wrong place: line ${expected} should be here`
    if (seq === expected)
      return `this line does not continue ${this.#placeBefore}: one of the two was changed`
    return seq === expected + 1
      ? `line ${expected} is missing before this one`
      : `lines ${expected} to ${seq - 1} are missing before this one`
  }
}

function fieldsOf(line: Buffer): { readonly prev?: unknown; readonly seq?: number } {
  try {
    const { prev, seq } = JSON.parse(line.toString())
    return Number.isSafeInteger(seq) ? { prev, seq } : {}
  } catch {
    return {}
  }
}
