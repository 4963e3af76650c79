import { setTimeout as sleep } from 'node:timers/promises'
import { styleText } from 'node:util'
import { formatDuration } from '../../src/cli/printing/durations.js'
import { messageOf } from '../../src/platform/error-message.js'

const STEP_MS_MAX = 15_000
const POLL_MS = 20
const WIDTH_MAX = 100
const TIME_WIDTH = 7
const INDENT = ' '.repeat(TIME_WIDTH + 2)

/** Prints what happens in the demo, with the time since it began, and limits how long each step may take. */
export class Reporter {
  readonly #startMs = performance.now()
  readonly #interrupted: AbortSignal

  /** Once `interrupted` is aborted, every step rejects with its reason. */
  constructor(interrupted: AbortSignal) {
    this.#interrupted = interrupted
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs
  }

  heading(title: string): void {
    print(`\n${style('bold', title)}\n`)
  }

  /** Only for what has been checked. */
  report(text: string): void {
    const time = formatDuration(this.elapsedMs).padStart(TIME_WIDTH)
    const [first, ...others] = wrap(text, width() - INDENT.length)
    print(`${style('dim', time)}  ${first}`)
    for (const line of others) print(`${INDENT}${line}`)
  }

  showCommand(command: string, output: string): void {
    print(`\n${INDENT}${style('cyan', `$ ${command}`)}`)
    for (const line of output.trimEnd().split('\n')) print(`${INDENT}${line}`.trimEnd())
    print('')
  }

  /**
   * Resolves as `action` does. Rejects with a `DemoError` that says what was expected if that fails or takes too long.
   */
  async step<T>(expected: string, action: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.#interrupted.throwIfAborted()
    const limit = new AbortController()
    const timer = setTimeout(
      () => limit.abort(`It took longer than ${formatDuration(STEP_MS_MAX)}`),
      STEP_MS_MAX,
    )
    const interrupt = (): void => limit.abort()
    this.#interrupted.addEventListener('abort', interrupt)
    const aborted = new Promise<never>((_, reject) => {
      limit.signal.addEventListener('abort', () => reject(limit.signal.reason))
    })
    try {
      return await Promise.race([action(limit.signal), aborted])
    } catch (error) {
      this.#interrupted.throwIfAborted()
      throw error instanceof DemoError ? error : new DemoError(expected, messageOf(error))
    } finally {
      clearTimeout(timer)
      this.#interrupted.removeEventListener('abort', interrupt)
    }
  }

  /** Calls `probe` repeatedly until its result is not undefined. */
  waitFor<T>(expected: string, probe: (signal: AbortSignal) => Promise<T | undefined>): Promise<T> {
    return this.step(expected, async (signal) => {
      for (;;) {
        const result = await probe(signal)
        if (result !== undefined) return result
        await sleep(POLL_MS, undefined, { signal })
      }
    })
  }
}

/** Something in the demo did not happen as expected. */
class DemoError extends Error {
  override readonly name = 'DemoError'

  /** `expected` is a clause such as "Ben gets the lock". */
  constructor(expected: string, reason: string) {
    super(`The demo failed. Expected: ${expected}. ${reason}`)
  }
}

/** Throws a `DemoError` with the actual values unless the condition holds. */
export function expect(condition: boolean, expected: string, actual: unknown): void {
  if (!condition) throw new DemoError(expected, `Found: ${JSON.stringify(actual)}`)
}

/** "1, 2 and 3" */
export function list(items: readonly unknown[]): string {
  return `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`
}

export function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

export function style(format: Parameters<typeof styleText>[0], text: string): string {
  return process.stdout.isTTY && process.stdout.hasColors() ? styleText(format, text) : text
}

function width(): number {
  return Math.min(WIDTH_MAX, process.stdout.columns || WIDTH_MAX)
}

function wrap(text: string, columns: number): string[] {
  const lines: string[] = ['']
  for (const word of text.split(' ')) {
    const longer = lines.at(-1) === '' ? word : `${lines.at(-1)} ${word}`
    if (longer.length <= columns) lines[lines.length - 1] = longer
    else lines.push(word)
  }
  return lines
}
