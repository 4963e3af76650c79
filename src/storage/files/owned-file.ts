import { open, rename, rm, stat } from 'node:fs/promises'
import { codeOf } from './errors.js'

export type FileChange = 'removed' | 'replaced' | 'overwritten'

interface FileState {
  readonly id: string
  bytes: bigint
  expected?: { readonly content: Buffer; readonly at: number }
}

/**
 * Detects when another process removes, replaces or overwrites a file or directory. This process must never
 * shrink the file in place.
 */
export class OwnedFile {
  /** The expected state; undefined while the file does not exist, or while this process is replacing it. */
  #known: FileState | undefined

  constructor(readonly path: string) {}

  /** Records the file that is currently at the path as the expected one. */
  async remember(): Promise<this> {
    this.#known = await stateOf(this.path)
    return this
  }

  /**
   * Records the bytes that were written last, so that `foreignChange` notices if an older copy of the same
   * size overwrites the file.
   */
  expect(content: Buffer, at: number): void {
    if (this.#known !== undefined) this.#known.expected = { content, at }
  }

  async replaceBy(other: string): Promise<void> {
    this.#known = undefined
    await rename(other, this.path)
    await this.remember()
  }

  remove(): Promise<void> {
    this.#known = undefined
    return rm(this.path, { force: true })
  }

  async foreignChange(): Promise<FileChange | undefined> {
    const known = this.#known
    const change = known && (await this.#changeSince(known))
    return known === this.#known ? change : undefined
  }

  async #changeSince(known: FileState): Promise<FileChange | undefined> {
    const found = await stateOf(this.path)
    if (found === undefined) return 'removed'
    if (found.id !== known.id) return 'replaced'
    if (found.bytes < known.bytes) return 'overwritten'
    known.bytes = found.bytes
    if (known.expected === undefined) return undefined
    const { content, at } = known.expected
    await using file = await open(this.path)
    const { buffer } = await file.read(Buffer.alloc(content.length), 0, content.length, at)
    return buffer.equals(content) ? undefined : 'overwritten'
  }
}

async function stateOf(path: string): Promise<FileState | undefined> {
  try {
    const stats = await stat(path, { bigint: true })
    return { id: `${stats.dev}/${stats.ino}`, bytes: stats.isFile() ? stats.size : 0n }
  } catch (error) {
    const code = codeOf(error)
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw error
  }
}
