import { isatty } from 'node:tty'
import { processStat } from '../jobs/process-table.js'

const [STDOUT, STDERR] = [1, 2]

/** As it was at the start: after a hangup, a terminal no longer says that it is one. */
export const writesToTerminal = isatty(STDOUT) || isatty(STDERR)

/**
 * Whether this process was started from a terminal, and is meant to outlive it. nohup says so by ignoring SIGHUP, but Node.js
 * resets that before any script runs. What remains to be seen is that no output goes to the terminal.
 */
export const outlivesTerminal = !writesToTerminal && (processStat('self')?.hasTerminal ?? true)
