import type { Readable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { printable } from '../../printing/table.js'
import { pendingInput } from '../pending-input.js'
import type { SharedOutput, SharedStream } from './shared-output.js'

/** A longer line is split, so that an endless one takes no more memory. The journal of systemd would split it at 48 KiB. */
const LINE_BYTES_MAX = 32 * 1024
/** How long to wait for the output of processes that outlive the job. */
const STRAY_OUTPUT_MS = 1_000
/** This exceeds what the pipes of a job and their streams can hold. */
const REST_BYTES_MAX = 2 * 1024 * 1024
/** In this encoding each byte is one character, so output that is not UTF-8 passes unchanged. */
const BYTES = 'latin1'
/** Matches the bytes at the end that may be the first ones of a character in UTF-8. */
const LAST_CHARACTER = /[\xc2-\xf4][\x80-\xbf]{0,2}$/

/** Passes the output of a job on to ours, and begins each line with the job's name. */
export class LabelledOutput {
  readonly #shared: SharedOutput
  readonly #label: string

  constructor(shared: SharedOutput, name: string) {
    this.#shared = shared
    this.#label = `${printable(name)}: `
  }

  /** Prints a message of our own about the job. */
  readonly print = (message: string): void => this.#shared.print(this.#label + message)

  /**
   * Copies the output of one run until its last process has closed the pipes, which a daemon may do much later. Returns the function
   * to call when the run has ended. That reads what the run has written, however slow our reader is.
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
    // So many further bytes are read without waiting for our reader.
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
