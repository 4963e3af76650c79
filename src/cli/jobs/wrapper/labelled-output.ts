import type { Readable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { printable } from '../../printing/table.js'
import { pendingInput } from '../pending-input.js'
import type { SharedOutput, SharedStream } from './shared-output.js'

/** Longer lines are split to bound memory. The systemd journal would split them at 48 KiB. */
const LINE_BYTES_MAX = 32 * 1024
/** How long to wait for the output of processes that outlive the job. */
const STRAY_OUTPUT_MS = 1_000
/**
 * After a job ends, this much output is read without backpressure. It exceeds what the job's pipes and
 * streams can buffer.
 */
const REST_BYTES_MAX = 2 * 1024 * 1024
/** In this encoding each byte is one character, so output that is not UTF-8 passes unchanged. */
const BYTES = 'latin1'
/** Matches trailing bytes that may be an incomplete UTF-8 character. */
const LAST_CHARACTER = /[\xc2-\xf4][\x80-\xbf]{0,2}$/

/** Copies a job's output to ours, prefixing each line with the job's name. */
export class LabelledOutput {
  readonly #shared: SharedOutput
  readonly #label: string

  constructor(shared: SharedOutput, name: string) {
    this.#shared = shared
    this.#label = `${printable(name)}: `
  }

  readonly print = (message: string): void => this.#shared.print(this.#label + message)

  /**
   * Copies a run's output until its last process, possibly a daemon, closes the pipes. Call the returned
   * function when the run has ended: it reads the remaining output without backpressure.
   */
  copy(stdout: Readable, stderr: Readable): () => Promise<void> {
    const ended = Promise.withResolvers<void>()
    const copied = Promise.all([
      this.#copyLines(stdout, this.#shared.stdout, ended.promise),
      this.#copyLines(stderr, this.#shared.stderr, ended.promise),
    ])
    return async () => {
      ended.resolve()
      await Promise.race([copied, setTimeout(STRAY_OUTPUT_MS).then(pendingInput)])
    }
  }

  #copyLines(source: Readable, target: SharedStream, ended: Promise<void>): Promise<void> {
    const label = Buffer.from(this.#label).toString(BYTES)
    const write = (lines: readonly string[]): void => {
      if (lines.length > 0) target.write(Buffer.from(`${label}${lines.join(`\n${label}`)}\n`, BYTES))
    }
    let unfinished = ''
    // The number of bytes that may still be read without backpressure.
    let creditBytes = 0
    void ended.then(() => {
      creditBytes = REST_BYTES_MAX
      source.resume()
    })
    source.setEncoding(BYTES).on('data', (text: string) => {
      const lines = (unfinished + text).split('\n').flatMap(splitIfLong)
      unfinished = lines.pop()!
      write(lines)
      creditBytes -= text.length
      if (!target.isFull || creditBytes > 0) return
      source.pause()
      void target.flush().then(() => source.resume())
    })
    source.on('error', ({ message }) => this.print(`its output cannot be read: ${message}`))
    return new Promise((resolve) =>
      source.once('close', () => resolve(write(unfinished === '' ? [] : [unfinished]))),
    )
  }
}

function splitIfLong(line: string): string | string[] {
  if (line.length <= LINE_BYTES_MAX) return line
  const first = line.slice(0, LINE_BYTES_MAX).replace(LAST_CHARACTER, '')
  return [first].concat(splitIfLong(line.slice(first.length)))
}
