import { isatty } from 'node:tty'
import { processStat } from '../jobs/process-table.js'

const [STDOUT, STDERR] = [1, 2]

/** Read at startup, because `isatty` returns false after a hangup. */
export const writesToTerminal = isatty(STDOUT) || isatty(STDERR)

const hadTerminal = processStat('self')?.hasTerminal

/** Returns true if the terminal in which this process was started has hung up, or its session has ended. */
export function hasLostTerminal(): boolean {
  const hasHungUp = writesToTerminal && !isatty(STDOUT) && !isatty(STDERR)
  return hasHungUp || (hadTerminal === true && processStat('self')?.hasTerminal === false)
}

/**
 * True if this process is meant to outlive its terminal, as under nohup. We infer that from the redirected
 * output, because Node.js resets an ignored SIGHUP.
 */
export const outlivesTerminal = !writesToTerminal && (hadTerminal ?? true)

/**
 * Ignores SIGUSR1, which would open the debugger of Node.js to all users of the machine. Under nohup, ignores
 * SIGHUP too.
 */
export function ignoreStraySignals(): void {
  process.on('SIGUSR1', () => {})
  if (outlivesTerminal) process.on('SIGHUP', () => {})
}
