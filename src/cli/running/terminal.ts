import { spawnSync } from 'node:child_process'
import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { processStat } from './process-table.js'

const [STDIN, STDOUT, STDERR] = [0, 1, 2]

/** As it was at the start: after a hangup, a terminal no longer says that it is one. */
export const writesToTerminal = isatty(STDOUT) || isatty(STDERR)

/**
 * Whether this process was started from a terminal, and is meant to outlive it. nohup says so by ignoring SIGHUP, but Node.js
 * resets that before any script runs. What remains to be seen is that no output goes to the terminal.
 */
export const outlivesTerminal = !writesToTerminal && (processStat('self')?.hasTerminal ?? true)

/** Whether a command may get the terminal. Not in a pipeline, whose other programs would lose it, such as a pager. */
export function canLendTerminal(): boolean {
  const isAlone = isatty(STDIN) && isatty(STDERR) && !fstatSync(STDOUT).isFIFO()
  return isAlone && processStat('self')?.isInForeground === true && !blocksBackgroundOutput()
}

/** After `stty tostop`, a message would block this process: it could neither renew the lock nor end the command. */
function blocksBackgroundOutput(): boolean {
  const { stdout } = spawnSync('stty', ['-a'], { stdio: ['inherit', 'pipe', 'ignore'], encoding: 'utf8' })
  return /\stostop\b/.test(stdout ?? '')
}

/**
 * A command line that runs `command` as the foreground job of the terminal, writes the id of its process group to descriptor 3,
 * and gives the terminal back at its end. That takes a shell: Node.js can start a group only in a new session, which has no
 * terminal. A job that is stopped is continued, because it would keep the lock and the terminal.
 */
export function asForegroundJob(command: readonly string[]): string[] {
  const script = `
trap : HUP INT QUIT TERM
set -m
/bin/sh -c 'echo $$ >&3; exec "$@" 3>&-' "$0" "$@"
code=$?
while [ $code -gt 128 ] && kill -0 %1 2>/dev/null; do
  echo "$0: Ctrl-Z is ignored while the lock is held. Press Ctrl-C to end the command." >&2
  fg >/dev/null
  code=$?
done
exit $code`
  return ['/bin/sh', '-c', script, 'lockkeeper', ...command]
}
