import { syncDirectory } from '../files/directory.js'
import type { OwnedFile } from '../files/owned-file.js'
import type { LogRecord } from './log-record.js'
import { OpenSegment } from './open-segment.js'
import type { FoundSegment } from './replay.js'
import type { Segment } from './segment.js'

/**
 * The size of a process's first segment, which is small so that a quiet node needs little space. Each later
 * segment doubles in size, up to the maximum.
 */
const FIRST_BYTES = 128 * 1024
export const SEGMENT_BYTES_MAX = 8 * 1024 * 1024

/**
 * Appends records to the newest segment. Files are created, packed and removed in the background, without
 * delaying writes.
 */
export class SegmentWriter {
  #finished: Segment[]
  #active: OpenSegment
  #spare: OpenSegment | undefined
  #isSpareRequested = false
  #background: Promise<void> = Promise.resolve()
  #failure: unknown

  private constructor(finished: Segment[], active: OpenSegment) {
    this.#finished = finished
    this.#active = active
  }

  /**
   * Continues a log in a new segment, so that no file of an earlier process is modified in place.
   *
   * The last needed segment is replaced by a synced copy. That drops a torn write, and persists a write that
   * reached only the page cache. Obsolete segments are removed only afterwards, because that write may be the
   * compaction that made them obsolete.
   */
  static async after(found: readonly FoundSegment[]): Promise<SegmentWriter> {
    const needed = found.filter(({ isNeeded }) => isNeeded)
    const outdated = found.slice(0, found.indexOf(needed[0]!))
    for (const { segment, isNeeded } of found.slice(outdated.length)) if (!isNeeded) await segment.remove()
    for (const { segment, packed } of needed)
      await (packed === undefined ? segment.file.remember() : segment.replace(packed))
    if (outdated.length > 0) await syncDirectory(outdated[0]!.segment.location)
    for (const { segment } of outdated) await segment.remove()
    const active = await OpenSegment.create(found.at(-1)!.segment.next(), FIRST_BYTES)
    return new SegmentWriter(
      needed.map(({ segment }) => segment),
      active,
    )
  }

  get active(): Segment {
    return this.#active.segment
  }

  /** All segments, oldest first. */
  get segments(): readonly Segment[] {
    return [...this.#finished, this.active]
  }

  get files(): readonly OwnedFile[] {
    return [...this.segments, this.#spare?.segment].flatMap((segment) => segment?.file ?? [])
  }

  /**
   * Resolves when the record is durable; only then may the next record be appended. Throws if a background
   * task has failed.
   */
  append(record: LogRecord, bytes: Buffer): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#spare !== undefined && this.#active.usedShare >= 1) this.#switchTo(this.#spare)
    const written = this.#active.append(record, bytes)
    if (!this.#isSpareRequested && this.#active.usedShare >= 1 / 2) this.#requestSpare()
    return written
  }

  /**
   * Removes the segments that end before this write. The removal is not synced, because replay ignores
   * obsolete segments.
   */
  async removeBefore(write: number): Promise<void> {
    const unneeded = this.#finished.filter(({ lastWrite }) => lastWrite < write)
    this.#finished = this.#finished.slice(unneeded.length)
    for (const segment of unneeded) this.#inBackground(() => segment.remove())
    await this.#background
    if (this.#failure !== undefined) throw this.#failure
  }

  async close(): Promise<void> {
    await this.#background
    await Promise.all([this.#active.close(), this.#spare?.close()])
  }

  #requestSpare(): void {
    const { segment, bytes } = this.#active
    this.#isSpareRequested = true
    this.#inBackground(async () => {
      this.#spare = await OpenSegment.create(segment.next(), Math.min(2 * bytes, SEGMENT_BYTES_MAX))
    })
  }

  #switchTo(spare: OpenSegment): void {
    const full = this.#active
    this.#finished.push(full.segment)
    this.#active = spare
    this.#spare = undefined
    this.#isSpareRequested = false
    this.#inBackground(() => full.finish())
  }

  /**
   * Runs background tasks one at a time, so that rewriting a segment never brings a removed file back, and
   * only one pool thread is used.
   */
  #inBackground(task: () => Promise<void>): void {
    this.#background = this.#background.then(task).catch((error: unknown) => {
      this.#failure ??= error
    })
  }
}
