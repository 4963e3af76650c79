import { setTimeout } from 'node:timers/promises'
import { DetachedOutput } from './detached-output.js'
import { errorText, printError, redirectPrinting } from './print.js'
import { isSameStream, writeInBackground } from './streams.js'

const FLUSH_MS = 1_000
let written = Promise.resolve()
let detached: readonly (readonly [fd: number, output: DetachedOutput])[] | undefined

/** From now on, nothing that this process prints can end or block it. */
export function detachOutput(stdoutFd = 1, stderrFd = 2): void {
  const stdout = new DetachedOutput(stdoutFd)
  // After 2>&1, the lines of both keep their order.
  const stderr = isSameStream(stdoutFd, stderrFd) ? stdout : new DetachedOutput(stderrFd)
  redirectPrinting({ stdout, stderr })
  detached = [
    [stdoutFd, stdout],
    [stderrFd, stderr],
  ]
}

/** Prints a message on stderr. It cannot hold up renewals if nobody reads that. */
export function printInBackground(message: string): void {
  if (detached !== undefined) printError(message)
  else {
    const bytes = Buffer.from(errorText(message))
    written = written.then(() => writeInBackground(process.stderr.fd, bytes)).catch(() => {})
  }
}

/** Resolves with stdout and stderr for a hook. It does not get a stream that has failed for us, which would end or block it. */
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
