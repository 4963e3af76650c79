import type { OutgoingMessage, Write } from '../../raft/index.js'
import type { Clock } from '../platform/clock.js'
import type { LogStore } from './ports/log-store.js'

export const SLOW_WRITE_MS = 400
const SLOW_WRITE_REMEMBERED_MS = 10_000

/**
 * The single writer. One synced batch is in flight at a time; what arrives meanwhile is merged into the next
 * one. This is group commit. Messages that acknowledge a write are held until it is on disk (thesis §3.8,
 * §10.2.1).
 */
export class DiskQueue {
  readonly #store: LogStore
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #handlers: DiskHandlers
  #next: Write | undefined
  #writing = false
  #isPaused = false
  #beganMs = 0
  #lastTookMs = 0
  #lastSlow = { tookMs: 0, untilMs: 0 }
  #failed = false
  #newest = 0
  #durable = 0
  #held: { after: number; messages: readonly OutgoingMessage[] }[] = []
  #awaitingIdle: (() => void)[] = []

  constructor(store: LogStore, clock: Pick<Clock, 'nowMs'>, handlers: DiskHandlers) {
    this.#store = store
    this.#clock = clock
    this.#handlers = handlers
  }

  get busy(): boolean {
    return this.#writing || this.#isPaused
  }

  /**
   * True if the last write or the one in progress is slow. It is false during a pause, which is not the
   * disk's fault.
   */
  get isSlow(): boolean {
    return !this.#isPaused && Math.max(this.#lastTookMs, this.writingForMs) > SLOW_WRITE_MS
  }

  /**
   * The duration of a current or recent slow write, or undefined if there is none. The last write counts
   * however old it is, because an idle node writes rarely.
   */
  get slowWriteMs(): number | undefined {
    const { tookMs, untilMs } = this.#lastSlow
    const ms = Math.max(this.writingForMs, this.#lastTookMs, this.#clock.nowMs() < untilMs ? tookMs : 0)
    return ms > SLOW_WRITE_MS ? Math.round(ms) : undefined
  }

  get writingForMs(): number {
    return this.#writing ? this.#clock.nowMs() - this.#beganMs : 0
  }

  /**
   * Pauses or resumes the writing of entries. To Raft, a pause looks like a slow disk, so the leader soon
   * stops sending. A new term or vote is still written, together with the waiting entries.
   */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#start()
  }

  /** Ends a pause. Resolves when everything pushed is on disk, or a write has failed. */
  flush(): Promise<void> {
    this.setPaused(false)
    if (!this.#writing || this.#failed) return Promise.resolve()
    return new Promise((resolve) => this.#awaitingIdle.push(resolve))
  }

  /**
   * Queues the write of one step, if any. `thenSend` is sent once that write and all earlier ones are on
   * disk.
   */
  push(write: Write | undefined, thenSend: readonly OutgoingMessage[]): void {
    if (write !== undefined) {
      this.#next = this.#next === undefined ? write : merge(this.#next, write)
      this.#newest = write.id
      this.#start()
    }
    if (thenSend.length === 0) return
    if (this.#durable >= this.#newest) this.#handlers.send(thenSend)
    else this.#held.push({ after: this.#newest, messages: thenSend })
  }

  #start(): void {
    const write = this.#next
    if (this.#writing || write === undefined) return
    if (this.#isPaused && write.hardState === undefined) return
    this.#next = undefined
    this.#writing = true
    this.#beganMs = this.#clock.nowMs()
    this.#store.write(write).then(
      () => this.#onWritten(write.id, this.writingForMs),
      (error: unknown) => {
        this.#failed = true
        this.#handlers.onFailed(error)
        this.#resolveIdle()
      },
    )
  }

  #onWritten(id: number, tookMs: number): void {
    this.#writing = false
    this.#lastTookMs = tookMs
    if (tookMs > SLOW_WRITE_MS)
      this.#lastSlow = { tookMs, untilMs: this.#clock.nowMs() + SLOW_WRITE_REMEMBERED_MS }
    this.#durable = id
    let released = 0
    for (const { after, messages } of this.#held) {
      if (after > id) break
      this.#handlers.send(messages)
      released++
    }
    this.#held = this.#held.slice(released)
    this.#handlers.onWritten(id, tookMs)
    this.#start()
    if (!this.#writing) this.#resolveIdle()
  }

  #resolveIdle(): void {
    const waiting = this.#awaitingIdle
    this.#awaitingIdle = []
    for (const resolve of waiting) resolve()
  }
}

export interface DiskHandlers {
  readonly send: (messages: readonly OutgoingMessage[]) => void
  readonly onWritten: (id: number, tookMs: number) => void
  readonly onFailed: (error: unknown) => void
}

/** Combines two consecutive writes. Entries of `earlier` that `later` truncates are never written. */
export function merge(earlier: Write, later: Write): Write {
  const cut = later.truncateFrom
  const kept = cut === undefined ? earlier.entries : earlier.entries.filter((entry) => entry.index < cut)
  return {
    id: later.id,
    hardState: later.hardState ?? earlier.hardState,
    truncateFrom: lesser(earlier.truncateFrom, cut),
    entries: kept.length === 0 ? later.entries : [...kept, ...later.entries],
  }
}

function lesser(a: number | undefined, b: number | undefined): number | undefined {
  if (a === undefined) return b
  return b === undefined ? a : Math.min(a, b)
}
