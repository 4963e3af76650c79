import { syncDirectory } from '../files/directory.js'
import type { OwnedFile } from '../files/owned-file.js'
import type { LogRecord } from './log-record.js'
import { OpenSegment } from './open-segment.js'
import type { FoundSegment } from './replay.js'
import type { Segment } from './segment.js'

/** Each segment of a process has twice the size of the one before, so that a quiet node needs little. */
const FIRST_BYTES = 128 * 1024
export const SEGMENT_BYTES_MAX = 8 * 1024 * 1024

/** Appends records to the newest segment. Files are created, packed and removed in the background, and no write waits for that. */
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
   * Continues a log in a new segment, and never writes into a file of an earlier process. The last segment is written again.
   * That drops a torn write, and makes a write durable that is only in the page cache because its sync failed or was interrupted.
   * That write may be a compaction, so the segments that it has outdated are removed only afterwards.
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

  /** Oldest first. */
  get segments(): readonly Segment[] {
    return [...this.#finished, this.active]
  }

  get files(): readonly OwnedFile[] {
    return [...this.segments, this.#spare?.segment].flatMap((segment) => segment?.file ?? [])
  }

  /** Resolves when the record is durable; only then may the next one be appended. Throws if work in the background has failed. */
  append(record: LogRecord, bytes: Buffer): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#spare !== undefined && this.#active.usedShare >= 1) this.#switchTo(this.#spare)
    const written = this.#active.append(record, bytes)
    if (!this.#isSpareRequested && this.#active.usedShare >= 1 / 2) this.#requestSpare()
    return written
  }

  /** Removes the segments that end before this write. That is not synced: loading ignores any of them that come back. */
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

  /** Tasks run in order, so that packing never brings a removed file back, and they take only one thread of the pool. */
  #inBackground(task: () => Promise<void>): void {
    this.#background = this.#background.then(task).catch((error: unknown) => {
      this.#failure ??= error
    })
  }
}
