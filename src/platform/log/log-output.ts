import { fstatSync, write, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

/** The most characters that are buffered for a stuck reader. Further lines are dropped. */
const WAITING_LENGTH_MAX = 1024 * 1024
const RETRY_MS = 20
/** How long an exiting process waits for its log to be read. */
const FLUSH_MS = 1_000
const NEWLINE = 0x0a

/**
 * Writes lines to a descriptor, and drops those that cannot be written. It never blocks or throws. In
 * contrast, `process.stderr` can block, and pino's destination retries a failed write forever at exit.
 */
export class LogOutput {
  droppedLines = 0
  /** Called with the number of dropped lines once the output works again. */
  onRecovered: (dropped: number) => void = () => undefined
  readonly #descriptor: number
  #waiting = ''
  #writing: Promise<void> | undefined
  /** The start time of the write in progress. */
  #calledAtMs: number | undefined
  #reportedLines = 0
  #isInsideLine = false

  constructor(descriptor: number) {
    this.#descriptor = descriptor
  }

  /** `line` must end with a newline. */
  write(line: string): void {
    if (this.#waiting.length + line.length > WAITING_LENGTH_MAX) {
      this.droppedLines++
      return
    }
    this.#waiting += line
    this.#writing ??= this.#writeWaiting()
  }

  /**
   * Copies a child process's output to this one. The child must not inherit the descriptor, because that
   * would switch a shared pipe to blocking mode.
   */
  forward(input: Readable): void {
    createInterface(input)
      .on('line', (line) => this.write(`${line}\n`))
      .on('error', () => undefined)
  }

  /**
   * Call this before exiting. Resolves when all lines are written, or after a second. Exits the process if a
   * write is blocked.
   */
  async finish(): Promise<void> {
    await Promise.race([this.#writing, sleep(FLUSH_MS, undefined, { ref: false })])
    if (this.#isBlocked) process.exit()
  }

  /** True if a write to a pipe or terminal is stuck. Writes to a file always finish eventually. */
  get #isBlocked(): boolean {
    const isSlow = this.#calledAtMs !== undefined && performance.now() - this.#calledAtMs > FLUSH_MS / 2
    return isSlow && !fstatSync(this.#descriptor).isFile()
  }

  async #writeWaiting(): Promise<void> {
    process.on('exit', this.#onExit)
    while (this.#waiting !== '') {
      const bytes = Buffer.from(this.#waiting)
      this.#waiting = ''
      // Terminate a line that was cut off, for example by a full disk.
      if (this.#isInsideLine) await this.#writeAll(Buffer.of(NEWLINE))
      const rest = await this.#writeAll(bytes)
      if (rest.length > 0) this.droppedLines += rest.filter((byte) => byte === NEWLINE).length
      else if (this.#waiting.length < WAITING_LENGTH_MAX / 2) this.#reportDropped()
    }
    process.off('exit', this.#onExit)
    this.#writing = undefined
  }

  #reportDropped(): void {
    const dropped = this.droppedLines - this.#reportedLines
    this.#reportedLines = this.droppedLines
    if (dropped > 0) this.onRecovered(dropped)
  }

  /** Resolves with what could not be written. */
  async #writeAll(bytes: Buffer): Promise<Buffer> {
    let rest = bytes
    while (rest.length > 0) {
      const result = await this.#call(rest)
      if (typeof result === 'number') {
        this.#isInsideLine = rest[result - 1] !== NEWLINE
        rest = rest.subarray(result)
      } else if (result.code === 'EAGAIN') await sleep(RETRY_MS)
      else break
    }
    return rest
  }

  #call(bytes: Buffer): Promise<number | NodeJS.ErrnoException> {
    this.#calledAtMs = performance.now()
    return new Promise((resolve) =>
      write(this.#descriptor, bytes, (error, written) => {
        this.#calledAtMs = undefined
        resolve(error ?? written)
      }),
    )
  }

  readonly #onExit = (): void => {
    // Only SIGKILL can end the process now, because Node.js would wait for the thread that is stuck in the
    // write.
    if (this.#isBlocked) process.kill(process.pid, 'SIGKILL')
    try {
      writeSync(this.#descriptor, this.#waiting)
    } catch {
      // There is nowhere to report the error.
    }
  }
}

/** The standard output and standard error of a running node. */
export const nodeStdout: LogOutput = new LogOutput(1)
export const nodeStderr: LogOutput = new LogOutput(2)
