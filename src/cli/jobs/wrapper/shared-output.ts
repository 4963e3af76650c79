/**
 * Several jobs write to our stdout and stderr, and none of them may depend on whoever reads those. A slow reader loses nothing: the jobs
 * wait for it, as they would at a pipe of their own. A reader that has stalled or left would stop them all for good, so their output
 * is then dropped, and counted.
 */
import { durationText } from '../../../client/time/durations.js'
import { systemClock } from '../../../platform/clock.js'
import { messageOf } from '../../../platform/error-message.js'
import { pause } from '../../../platform/pause.js'
import { errorText } from '../../printing/print.js'
import { isSameStream, writeInBackground } from '../../printing/streams.js'

const [STDOUT, STDERR] = [1, 2]
const QUEUED_BYTES_MAX = 256 * 1024
/** A reader has stalled if it does not take one piece within `STALLED_MS`. */
const PIECE_BYTES = 16 * 1024
const STALLED_MS = 5_000

export class SharedOutput {
  readonly stdout: SharedStream
  readonly stderr: SharedStream

  constructor() {
    this.stderr = new SharedStream(STDERR, 'stderr', this.print)
    // After 2>&1, one queue keeps the lines of both whole.
    this.stdout = isSameStream(STDOUT, STDERR) ? this.stderr : new SharedStream(STDOUT, 'stdout', this.print)
  }

  /** Prints a message of our own on stderr. */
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
  /** The piece that is being written counts as stalled from this time on. */
  #stalledAtMs = Infinity

  constructor(fd: number, name: string, print: (message: string) => void) {
    this.#fd = fd
    this.#name = name
    this.#print = print
  }

  /** While this is true, a writer should wait for `flush`. */
  get isFull(): boolean {
    return this.#queuedBytes >= QUEUED_BYTES_MAX
  }

  /** Counts what is queued, and what was dropped since the last report. */
  get unwrittenBytes(): number {
    return this.#queuedBytes + this.#droppedBytes
  }

  /** Queues whole lines, or drops them. It never blocks or throws. */
  write(lines: Buffer): void {
    if (this.isFull && this.#msUntilStalled === 0) {
      this.#drop(lines.length, `its reader has stalled for ${durationText(STALLED_MS)}`)
      return
    }
    this.#queuedBytes += lines.length
    this.#written = this.#written.then(() => this.#send(lines))
  }

  /** Resolves when all that is queued now is written, or the reader has stalled. */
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

  /** The message may be dropped too, so the count comes first. */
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
