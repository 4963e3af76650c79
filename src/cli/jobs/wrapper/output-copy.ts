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
/** This exceeds what a pipe and its stream can hold. */
const REST_BYTES_MAX = 2 * 1024 * 1024

/** Passes the stdout of a job on to ours, and keeps its beginning. If ours fails, that of the job is closed too. */
export class OutputCopy {
  /** It is longer than `keptBytesMax` if the output is. */
  kept: Buffer = Buffer.alloc(0)
  #pipe: PipeEnds | undefined
  #source: Readable | undefined
  #closed: Promise<unknown> | undefined
  #written = Promise.resolve()
  #failure: NodeJS.ErrnoException | undefined
  #queuedBytes = 0
  #queuedBytesMax = 0

  constructor(readonly keptBytesMax: number) {}

  /** Resolves with the job's stdout, as `spawn` takes it. */
  async open(): Promise<number | 'pipe'> {
    this.#pipe = await openPipe()
    return this.#pipe?.writer ?? 'pipe'
  }

  /** Takes the `stdout` of the child that was just spawned. */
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

  /** Reads what the job has written, however slow our reader is, and closes the pipe. */
  async close(withinMs = STRAY_OUTPUT_MS): Promise<void> {
    this.#queuedBytesMax = REST_BYTES_MAX
    this.#source?.resume()
    await Promise.race([this.#closed, setTimeout(withinMs)])
    // If the timer was late, this turn of the event loop still reads the pipe.
    await new Promise(setImmediate)
    this.#source?.destroy()
  }

  /** Resolves when all is written, or our reader has left. Otherwise it rejects with a `CliError`. */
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
