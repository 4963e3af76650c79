import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fstatSync } from 'node:fs'
import { setImmediate, setTimeout } from 'node:timers/promises'
import { systemClock } from '../../platform/clock.js'
import { writeInBackground } from './streams.js'

/**
 * The most characters queued for a slow reader; further lines are dropped. `writeInShell` passes the whole
 * queue in one environment variable.
 */
const WAITING_LENGTH_MAX = 32 * 1024
const STALLED_MS = 1_000

/**
 * Writes lines to a descriptor that may be full, closed or stalled. It never blocks, throws or keeps this
 * process from exiting.
 */
export class DetachedOutput {
  readonly #fd: number
  #waiting = ''
  #current: { readonly sinceMs: number; readonly done: Promise<void> } | undefined
  #hasFailed = false

  constructor(fd: number) {
    this.#fd = fd
  }

  write(line: string): void {
    if (this.#waiting.length + line.length <= WAITING_LENGTH_MAX) this.#waiting += line
    if (this.#current === undefined) this.#writeWaiting()
  }

  /** Resolves with true when everything is written, and with false if the last write failed or stalled. */
  async flush(): Promise<boolean> {
    while (this.#current !== undefined) {
      const current = this.#current
      const leftMs = Math.max(0, current.sinceMs + STALLED_MS - systemClock.nowMs())
      await Promise.race([
        current.done,
        setTimeout(leftMs, undefined, { ref: false }).then(() => setImmediate()),
      ])
      if (this.#current === current) return false
    }
    return !this.#hasFailed
  }

  #writeWaiting(): void {
    this.#current = undefined
    if (this.#waiting === '') return
    const done = tryWrite(this.#fd, this.#waiting).then((isWritten) => {
      this.#hasFailed = !isWritten
      this.#writeWaiting()
    })
    this.#current = { sinceMs: systemClock.nowMs(), done }
    this.#waiting = ''
  }
}

/**
 * Writes through a child shell unless `fd` is a file. A thread could block on a pipe that a hook has
 * inherited, and Node.js could then not exit.
 */
function tryWrite(fd: number, text: string): Promise<boolean> {
  const inThread = (): Promise<boolean> =>
    writeInBackground(fd, Buffer.from(text)).then(
      () => true,
      () => false,
    )
  return fstatSync(fd).isFile() ? inThread() : writeInShell(fd, text).catch(inThread)
}

/** Rejects if the shell cannot start. */
async function writeInShell(fd: number, text: string): Promise<boolean> {
  const shell = spawn('/bin/sh', ['-c', 'printf %s "$TEXT"'], {
    detached: true,
    stdio: ['ignore', fd, 'ignore'],
    env: { TEXT: text },
  })
  const [code] = await once(shell, 'exit')
  return code === 0
}
