import { setTimeout } from 'node:timers/promises'
import { DetachedOutput } from './detached-output.js'
import { errorText, printError, redirectPrinting } from './print.js'
import { isSameStream, writeInBackground } from './streams.js'

const FLUSH_MS = 1_000
let written = Promise.resolve()
let detached: readonly (readonly [fd: number, output: DetachedOutput])[] | undefined

/** Redirects printing, so that a closed or stalled stream cannot end or block this process. */
export function detachOutput(stdoutFd = 1, stderrFd = 2): void {
  const stdout = new DetachedOutput(stdoutFd)
  // With 2>&1, use a single queue, so that the lines stay in order.
  const stderr = isSameStream(stdoutFd, stderrFd) ? stdout : new DetachedOutput(stderrFd)
  redirectPrinting({ stdout, stderr })
  detached = [
    [stdoutFd, stdout],
    [stderrFd, stderr],
  ]
}

/** Prints a message to stderr without blocking, so that a stalled reader cannot delay renewals. */
export function printInBackground(message: string): void {
  if (detached !== undefined) printError(message)
  else {
    const bytes = Buffer.from(errorText(message))
    written = written.then(() => writeInBackground(process.stderr.fd, bytes)).catch(() => {})
  }
}

/**
 * Resolves with stdout and stderr for a hook. A failed or stalled stream becomes 'ignore', because it would
 * end or block the hook.
 */
export async function outputForHook(): Promise<(number | 'ignore')[]> {
  return await Promise.all(
    detached?.map(async ([fd, output]) => ((await output.flush()) ? fd : 'ignore')) ?? [1, 2],
  )
}

/** Call this before the process exits. It gives up on a slow reader. */
export async function flushMessages(): Promise<void> {
  if (detached === undefined) await Promise.race([written, setTimeout(FLUSH_MS)])
  else await Promise.all(detached.map(([, output]) => output.flush()))
}
