import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { type JobIdentity, processesInGroup } from './job-processes.js'

/**
 * Reads the job's identity, then waits for another line, or for the end of the pipe, which means that this process is dead. The
 * user's shell has the terminal again then, and the shell that lent it to the group must not take it back. If Node.js can't run
 * any more, as after an upgrade, at least the group is ended.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM
read -r job group shell || exit 0
read -r triggered || [ -z "$shell" ] || kill -s KILL "$shell"
NODE_OPTIONS= "$2" "$3" "$job" "$1" && exit
kill -s TERM -- "-$group"
sleep "$1"
kill -s KILL -- "-$group"
`

/**
 * Ends a job if this process is killed (kill -9, out of memory): a shell in a session of its own waits on a pipe that
 * only this process holds open, then sends TERM, and KILL after `graceMs`. It does not help if it is killed as well, or
 * while this process is stopped (SIGSTOP) and not dead: for that there are fencing tokens.
 */
export interface Watchdog {
  watch(job: JobIdentity): void
  /** Ends the job now, also if this process is killed or stopped meanwhile. */
  trigger(): void
  /** The job has ended. */
  dismiss(): void
}

/** To be called before the group is started, so that the group is never without it. */
export function startWatchdog(graceMs: number): Watchdog {
  const program = [process.execPath, fileURLToPath(import.meta.resolve('#end-job'))]
  const shell = spawn('/bin/sh', ['-c', SCRIPT, 'lockkeeper-watchdog', String(graceMs / 1000), ...program], {
    detached: true,
    // Not our stdout: a program that reads it to its end must not wait for the watchdog.
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  // Without a shell, or when the watchdog dies, this process still ends the command.
  shell.on('error', () => {})
  shell.stdin.on('error', () => {})
  shell.unref()
  return {
    watch: (job) => void shell.stdin.write(`${JSON.stringify(job)} ${job.group} ${job.shell ?? ''}\n`),
    trigger: () => void shell.stdin.end('\n'),
    // Not by closing the pipe: the id of a group that has ended may be reused.
    dismiss: () => {
      if (shell.kill('SIGKILL')) processesInGroup(shell.pid!).signal('SIGKILL')
    },
  }
}
