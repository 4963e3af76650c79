import { Fifo } from '../collections/fifo.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { Logger } from '../platform/logger.js'
import type { AuditFiles } from './audit-files.js'
import { recordOf } from './chain.js'

/** Characters of records that wait to be written. Newer ones are then dropped. */
const WAITING_LENGTH_MAX = 1024 * 1024
/** Written at once: hashing this much takes a fraction of a millisecond. */
const BATCH_LENGTH = 64 * 1024
const RETRY_MS = 1_000

export interface AuditLogParts {
  readonly files: Pick<AuditFiles, 'append'>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Writes records to the audit log in the background. If the disk is slow or fails, they wait in memory, up to a limit;
 * the log then says how many were dropped.
 */
export class AuditLog {
  readonly #parts: AuditLogParts
  readonly #waiting = new Fifo<string>()
  #waitingLength = 0
  #dropped = 0
  /** What is being written, or was when that failed. */
  #batch: readonly string[] = []
  #isWriting = false
  #written = Promise.resolve()
  #retry: Timer | undefined

  constructor(parts: AuditLogParts) {
    this.#parts = parts
  }

  record(fields: object): void {
    const record = recordOf(fields)
    if (this.#waitingLength > 0 && this.#waitingLength + record.length > WAITING_LENGTH_MAX) this.#drop()
    else {
      this.#waiting.push(record)
      this.#waitingLength += record.length
    }
    if (this.#retry === undefined) this.#write()
  }

  /** Resolves when everything is written, or can't be. */
  async close(): Promise<void> {
    await this.#written
    this.#retry?.cancel()
    this.#write()
    await this.#written
    this.#retry?.cancel()
    if (this.#batch.length > 0)
      this.#parts.logger.error('the last lines of the audit log are lost, because they could not be written')
  }

  #drop(): void {
    this.#dropped++
    const reason = 'the disk is too slow for it, or fails'
    this.#parts.logger.error({ reason }, 'lines of the audit log are dropped; the log will say how many')
  }

  #write(): void {
    if (this.#isWriting) return
    this.#isWriting = true
    this.#retry = undefined
    this.#written = this.#writeAll()
  }

  /** Never rejects. */
  async #writeAll(): Promise<void> {
    const { files, clock, logger } = this.#parts
    try {
      for (;;) {
        if (this.#batch.length === 0) this.#batch = this.#nextBatch()
        if (this.#batch.length === 0) return
        await files.append(this.#batch)
        this.#batch = []
      }
    } catch (err) {
      logger.error({ err }, 'the audit log can not be written; this node tries again every second')
      this.#retry = clock.after(RETRY_MS, () => this.#write())
    } finally {
      this.#isWriting = false
    }
  }

  #nextBatch(): string[] {
    const batch: string[] = []
    for (let length = 0; length < BATCH_LENGTH; ) {
      const record = this.#waiting.shift()
      if (record === undefined) break
      batch.push(record)
      length += record.length
      this.#waitingLength -= record.length
    }
    if (this.#dropped > 0) batch.push(recordOf({ event: 'lines dropped', lines: this.#dropped }))
    this.#dropped = 0
    return batch
  }
}
