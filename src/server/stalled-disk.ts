import type { Logger } from '../platform/log/logger.js'

const STALLED_MS = 2_000
const INTERVAL_MS_MAX = 10 * 60_000
const STALLED = 'a write to the log has not finished, so this node acknowledges nothing: check the disk'

/**
 * Warns, at growing intervals, of a write that does not finish. Other slow writes are logged when they end.
 */
export class StalledDiskLog {
  readonly #logger: Logger
  #dueMs = STALLED_MS

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Raft keeps stepping during a write, so this check needs no timer. */
  onStepped(writingForMs: number): void {
    if (writingForMs < this.#dueMs) return
    this.#dueMs = writingForMs + Math.min(writingForMs, INTERVAL_MS_MAX)
    this.#logger.warn({ reason: 'stalled disk', stalledMs: Math.round(writingForMs) }, STALLED)
  }

  onWritten(): void {
    this.#dueMs = STALLED_MS
  }
}
