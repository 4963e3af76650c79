import { Fifo } from '../../collections/fifo.js'
import type { Clock, Timer } from '../../platform/clock.js'
import type { Logger } from '../../platform/log/logger.js'
import type { AuditFiles } from './audit-files.js'
import { recordOf } from './chain.js'

/**
 * The most characters that may wait to be written before records are dropped. Routine records have a lower
 * limit, because any client can cause them.
 */
const WAITING_LENGTH_MAX = { routine: 4 * 1024 * 1024, important: 5 * 1024 * 1024 } as const
/** The estimated overhead of one value in a record, in characters, including its field name. */
const VALUE_LENGTH = 16
/** The characters written in one batch. Encoding and hashing this much takes a few milliseconds. */
const BATCH_LENGTH = 64 * 1024
const RETRY_MS = 1_000

interface WaitingRecord {
  readonly fields: object
  readonly timeMs: number
  readonly length: number
}

export interface AuditLogParts {
  readonly files: Pick<AuditFiles, 'append'>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Writes records to the audit log in the background. If the disk is slow or fails, they wait in memory, up to
 * a limit; the log then says how many were dropped.
 */
export class AuditLog {
  readonly #parts: AuditLogParts
  readonly #waiting = new Fifo<WaitingRecord>()
  #waitingLength = 0
  #dropped = 0
  /** The batch that is being written, or that must be retried after a failure. */
  #batch: readonly string[] = []
  #isWriting = false
  #written = Promise.resolve()
  #retry: Timer | undefined

  constructor(parts: AuditLogParts) {
    this.#parts = parts
  }

  /**
   * `fields` must not change afterwards. They are encoded later, because one log entry can cause thousands of
   * records.
   */
  record(fields: object, kind: keyof typeof WAITING_LENGTH_MAX = 'important'): void {
    const length = lengthOf(fields)
    if (this.#waitingLength > 0 && this.#waitingLength + length > WAITING_LENGTH_MAX[kind]) this.#drop()
    else {
      this.#waiting.push({ fields, timeMs: Date.now(), length })
      this.#waitingLength += length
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
    if (this.#dropped++ > 0) return
    const reason = 'lines arrive faster than they are written, or the disk fails'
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
    for (let length = 0; length < BATCH_LENGTH;) {
      const next = this.#waiting.shift()
      if (next === undefined) break
      const record = recordOf(next.fields, next.timeMs)
      batch.push(record)
      length += record.length
      this.#waitingLength -= next.length
    }
    if (this.#dropped > 0) batch.push(recordOf({ event: 'lines dropped', lines: this.#dropped }))
    this.#dropped = 0
    return batch
  }
}

function lengthOf(value: unknown): number {
  let length = VALUE_LENGTH
  if (typeof value === 'string') length += value.length
  else if (typeof value === 'object' && value !== null)
    for (const each of Object.values(value)) length += lengthOf(each)
  return length
}
