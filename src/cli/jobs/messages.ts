import { setTimeout } from 'node:timers/promises'
import { errorText } from '../printing/print.js'
import { writeInBackground } from './output.js'

const FLUSH_MS = 1_000
let written = Promise.resolve()

/** Prints a message on stderr. Unlike `printError`, it cannot hold up renewals if nobody reads that. */
export function printInBackground(message: string): void {
  const bytes = Buffer.from(errorText(message))
  written = written.then(() => writeInBackground(process.stderr.fd, bytes)).catch(() => {})
}

/** Call this before the process exits. It gives up on a slow reader. */
export async function flushMessages(): Promise<void> {
  await Promise.race([written, setTimeout(FLUSH_MS)])
}
