import { spawn } from 'node:child_process'
import type { ProcessGroup } from './process-group.js'

/**
 * Reads the id of the group, then waits for another line, or for the end of the pipe, which means that this process is dead. The
 * user's shell has the terminal again then, and the shell that lent it to the group must not take it back.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM
read -r group shell || exit 0
read -r triggered || [ -z "$shell" ] || kill -s KILL "$shell"
kill -s TERM -- "-$group"
sleep "$1"
kill -s KILL -- "-$group"
`

/**
 * Ends a process group if this process is killed (kill -9, out of memory): a shell in a session of its own waits on a pipe that
 * only this process holds open, then sends TERM, and KILL after `graceMs`. It does not help if it is killed as well, or
 * while this process is stopped (SIGSTOP) and not dead: for that there are fencing tokens.
 */
export interface Watchdog {
  watch(group: Pick<ProcessGroup, 'id' | 'shell'>): void
  /** Ends the group now, also if this process is killed or stopped meanwhile. */
  trigger(): void
  /** The group has ended. */
  dismiss(): void
}

/** To be called before the group is started, so that the group is never without it. */
export function startWatchdog(graceMs: number): Watchdog {
  const shell = spawn('/bin/sh', ['-c', SCRIPT, 'lockkeeper-watchdog', String(graceMs / 1000)], {
    detached: true,
    // Not our stdout: a program that reads it to its end must not wait for the watchdog.
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  // Without a shell, or when the watchdog dies, this process still ends the command.
  shell.on('error', () => {})
  shell.stdin.on('error', () => {})
  shell.unref()
  return {
    watch: (group) => void shell.stdin.write(`${group.id} ${group.shell ?? ''}\n`),
    trigger: () => void shell.stdin.end('\n'),
    // Not by closing the pipe: the id of a group that has ended may be reused.
    dismiss: () => void shell.kill('SIGKILL'),
  }
}
