import { isatty } from 'node:tty'
import { processStat } from '../jobs/process-table.js'

const [STDOUT, STDERR] = [1, 2]

/** This is read at the start, because after a hangup a terminal no longer says that it is one. */
export const writesToTerminal = isatty(STDOUT) || isatty(STDERR)

const hadTerminal = processStat('self')?.hasTerminal

/** Returns true if the terminal in which this process was started has hung up, or its session has ended. */
export function hasLostTerminal(): boolean {
  const hasHungUp = writesToTerminal && !isatty(STDOUT) && !isatty(STDERR)
  return hasHungUp || (hadTerminal === true && processStat('self')?.hasTerminal === false)
}

/**
 * Whether this process was started from a terminal, and is meant to outlive it. nohup says so by ignoring SIGHUP, but Node.js
 * resets that before any script runs. What remains to be seen is that no output goes to the terminal.
 */
export const outlivesTerminal = !writesToTerminal && (hadTerminal ?? true)

/** SIGUSR1 would open the debugger of Node.js to all users of the machine, and SIGHUP would undo nohup. */
export function ignoreStraySignals(): void {
  process.on('SIGUSR1', () => {})
  if (outlivesTerminal) process.on('SIGHUP', () => {})
}
