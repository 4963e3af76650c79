import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { CliError, EXIT } from '../../exit-codes.js'
import { openPipe, type PipeEnds, writeInBackground } from '../../printing/streams.js'

const STDOUT = 1
/** How long to wait for the output of processes that outlive the job. */
const STRAY_OUTPUT_MS = 1_000
/**
 * After the job ends, this much output is read without backpressure. It exceeds what a pipe and its stream
 * can buffer.
 */
const REST_BYTES_MAX = 2 * 1024 * 1024

/**
 * Copies a job's stdout to ours, and keeps its beginning. If a write fails, the job's stdout is closed too.
 */
export class OutputCopy {
  /** The beginning of the output. It exceeds `keptBytesMax` only if the output does. */
  kept: Buffer = Buffer.alloc(0)
  #pipe: PipeEnds | undefined
  #source: Readable | undefined
  #closed: Promise<unknown> | undefined
  #written = Promise.resolve()
  #failure: NodeJS.ErrnoException | undefined
  #queuedBytes = 0
  #queuedBytesMax = 0

  constructor(readonly keptBytesMax: number) {}

  /** Resolves with the job's stdout, for the `stdio` option of `spawn`. */
  async open(): Promise<number | 'pipe'> {
    this.#pipe = await openPipe()
    return this.#pipe?.writer ?? 'pipe'
  }

  /** Starts copying. Call this right after spawning the child. */
  start(stdout: Readable | null): void {
    const pipe = this.#pipe
    if (pipe !== undefined) closeSync(pipe.writer)
    const source =
      pipe === undefined ? stdout! : new Socket({ fd: pipe.reader, readable: true, writable: false })
    this.#source = source
    this.#closed = once(source, 'close')
    source.on('data', (chunk: Buffer) => {
      if (this.kept.length <= this.keptBytesMax) this.kept = Buffer.concat([this.kept, chunk])
      this.#queuedBytes += chunk.length
      if (this.#queuedBytes > this.#queuedBytesMax) source.pause()
      this.#written = this.#written.then(() => this.#write(chunk))
    })
  }

  /** Reads the job's remaining output without backpressure, and closes the pipe. */
  async close(withinMs = STRAY_OUTPUT_MS): Promise<void> {
    this.#queuedBytesMax = REST_BYTES_MAX
    this.#source?.resume()
    await Promise.race([this.#closed, setTimeout(withinMs)])
    // The timer may have fired late, so let the event loop read the pipe once more.
    await new Promise(setImmediate)
    this.#source?.destroy()
  }

  /**
   * Resolves when all output is written or stdout's reader has gone. Rejects with a `CliError` on other write
   * errors.
   */
  async flush(): Promise<void> {
    await this.#written
    if (this.#failure !== undefined && this.#failure.code !== 'EPIPE')
      throw new CliError(
        EXIT.fatal,
        `the command has run, but the output can't be written: ${this.#failure.message}`,
      )
  }

  async #write(chunk: Buffer): Promise<void> {
    if (this.#failure !== undefined) return
    try {
      await writeInBackground(STDOUT, chunk)
      this.#queuedBytes -= chunk.length
      if (this.#queuedBytes <= this.#queuedBytesMax) this.#source?.resume()
    } catch (error) {
      this.#failure = error as Error
      await this.close(0)
    }
  }
}
