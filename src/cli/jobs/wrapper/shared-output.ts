/**
 * Several jobs share our stdout and stderr. If the reader is slow, the jobs wait and no output is lost. If it
 * has stalled or left, their output is dropped and counted, so that they are not blocked forever.
 */
import { durationText } from '../../../client/time/durations.js'
import { systemClock } from '../../../platform/clock.js'
import { messageOf } from '../../../platform/error-message.js'
import { pause } from '../../../platform/pause.js'
import { errorText } from '../../printing/print.js'
import { isSameStream, writeInBackground } from '../../printing/streams.js'

const [STDOUT, STDERR] = [1, 2]
const QUEUED_BYTES_MAX = 256 * 1024
/** Output is written in pieces of this size. A reader has stalled if one piece takes `STALLED_MS`. */
const PIECE_BYTES = 16 * 1024
const STALLED_MS = 5_000

export class SharedOutput {
  readonly stdout: SharedStream
  readonly stderr: SharedStream

  constructor() {
    this.stderr = new SharedStream(STDERR, 'stderr', this.print)
    // With 2>&1, use a single queue, so that lines from the two streams don't mix.
    this.stdout = isSameStream(STDOUT, STDERR) ? this.stderr : new SharedStream(STDOUT, 'stdout', this.print)
  }

  readonly print = (message: string): void => this.stderr.write(Buffer.from(errorText(message)))

  /** Call this before the process exits. */
  async flush(): Promise<void> {
    await this.stdout.flush()
    const { unwrittenBytes } = this.stdout
    if (unwrittenBytes > 0) this.print(`exiting without ${unwrittenBytes} bytes of output on stdout`)
    await this.stderr.flush()
  }
}

export class SharedStream {
  readonly #fd: number
  readonly #name: string
  readonly #print: (message: string) => void
  #written = Promise.resolve()
  #queuedBytes = 0
  #droppedBytes = 0
  /** The time at which the current write counts as stalled. */
  #stalledAtMs = Infinity

  constructor(fd: number, name: string, print: (message: string) => void) {
    this.#fd = fd
    this.#name = name
    this.#print = print
  }

  /** While this is true, writers should wait for `flush`. */
  get isFull(): boolean {
    return this.#queuedBytes >= QUEUED_BYTES_MAX
  }

  /** The bytes that are queued, or were dropped since the last report. */
  get unwrittenBytes(): number {
    return this.#queuedBytes + this.#droppedBytes
  }

  /** Queues whole lines, or drops them if the reader has stalled. Never blocks or throws. */
  write(lines: Buffer): void {
    if (this.isFull && this.#msUntilStalled === 0) {
      this.#drop(lines.length, `its reader has stalled for ${durationText(STALLED_MS)}`)
      return
    }
    this.#queuedBytes += lines.length
    this.#written = this.#written.then(() => this.#send(lines))
  }

  /** Resolves when everything queued so far is written, or the reader has stalled. */
  async flush(): Promise<void> {
    if (this.#msUntilStalled === 0) return
    const written = new AbortController()
    void this.#written.then(() => written.abort())
    while (!written.signal.aborted && this.#msUntilStalled > 0)
      await pause(systemClock, this.#msUntilStalled, written.signal)
  }

  get #msUntilStalled(): number {
    return Math.min(STALLED_MS, Math.max(0, this.#stalledAtMs - systemClock.nowMs()))
  }

  async #send(lines: Buffer): Promise<void> {
    try {
      for (let at = 0; at < lines.length; at += PIECE_BYTES) {
        this.#stalledAtMs = systemClock.nowMs() + STALLED_MS
        await writeInBackground(this.#fd, lines.subarray(at, at + PIECE_BYTES))
      }
      this.#stalledAtMs = Infinity
      this.#reportDropped()
    } catch (error) {
      this.#stalledAtMs = Infinity
      this.#drop(lines.length, messageOf(error))
    }
    this.#queuedBytes -= lines.length
  }

  /**
   * Counts dropped output, and reports the first drop. Counting comes first, because the report may be
   * dropped too and re-enter this method.
   */
  #drop(bytes: number, cause: string): void {
    const isFirst = this.#droppedBytes === 0
    this.#droppedBytes += bytes
    if (isFirst) this.#print(`the jobs go on, but their output on ${this.#name} is dropped: ${cause}`)
  }

  #reportDropped(): void {
    const bytes = this.#droppedBytes
    this.#droppedBytes = 0
    if (bytes > 0) this.#print(`${this.#name} can be written again; ${bytes} bytes of output were dropped`)
  }
}
