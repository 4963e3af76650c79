/**
 * Lends our terminal to a job. This needs a shell, because Node.js can create a process group only in a new
 * session, which has no terminal.
 */
import { type ChildProcess, spawnSync } from 'node:child_process'
import { fstatSync } from 'node:fs'
import type { Socket } from 'node:net'
import { constants } from 'node:os'
import { createInterface } from 'node:readline'
import { setTimeout } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { CliError, EXIT, exitCodeOfSignal } from '../../exit-codes.js'
import { processStat } from '../process-table.js'
import type { JobExit, JobLeader } from '../state.js'

const [STDIN, STDOUT, STDERR] = [0, 1, 2]
/** A POSIX shell can redirect only single-digit descriptors. */
const SHELL_DESCRIPTORS = [9, 8, 7, 6, 5, 4, 3]
const LAST_REPORT_MS = 1_000
const ENV = '/usr/bin/env'

interface CommandWithEnvironment {
  readonly command: readonly string[]
  readonly env: NodeJS.ProcessEnv
}

/**
 * Returns a shell that runs `command` as the foreground job and reports to `reportFd`, or undefined if we
 * must keep the terminal.
 */
export function asForegroundJob(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  usedFds: readonly number[],
): (CommandWithEnvironment & { readonly reportFd: number }) | undefined {
  const [reportFd, stderrFd] = SHELL_DESCRIPTORS.filter((fd) => !usedFds.includes(fd))
  if (reportFd === undefined || stderrFd === undefined || !canLendTerminal()) return undefined
  const job = hideEnvironment(command, env)
  const shell = (script: string): string[] => ['/bin/sh', '-c', script, 'lockkeeper']
  const shells = [...shell(lendingScript(reportFd, stderrFd)), ...shell(leaderScript(reportFd, stderrFd))]
  return { command: [...shells, ...job.command], env: job.env, reportFd }
}

/** Returns false in a pipeline, where other programs, such as a pager, would lose the terminal. */
function canLendTerminal(): boolean {
  const isAlone = isatty(STDIN) && isatty(STDERR) && !fstatSync(STDOUT).isFIFO()
  return isAlone && processStat('self')?.isInForeground === true && !blocksBackgroundOutput()
}

/** True after `stty tostop`, which would keep this process from printing while the job has the terminal. */
function blocksBackgroundOutput(): boolean {
  const { stdout } = spawnSync('stty', ['-a'], { stdio: ['inherit', 'pipe', 'ignore'], encoding: 'utf8' })
  return /\stostop\b/.test(stdout ?? '')
}

/**
 * Returns a script that runs the job in the foreground, and resumes it after Ctrl-Z because the job holds the
 * lock.
 *
 * `$?` is the same after SIGTERM and `exit 143`. Only a signal makes the shell print a message, so we read
 * its stderr through `reportFd`. Bash prints none, so there we assume a signal, which stops the job's workers
 * too.
 */
function lendingScript(reportFd: number, stderrFd: number): string {
  return `
trap : HUP QUIT TERM USR1 USR2 ALRM
trap 'echo Interrupted >&2' INT
set -m
exec ${stderrFd}>&2 2>&${reportFd}
"$@"
code=$?
while [ $code -gt 128 ] && kill -0 %1 2>/dev/null; do
  echo "$0: Ctrl-Z is ignored while the lock is held. Press Ctrl-C to end the command." >&${stderrFd}
  echo continued >&2
  fg >/dev/null
  code=$?
done
[ -z "$BASH_VERSION" ] || echo Unknown >&2
exit $code`
}

/**
 * Returns a script that starts a listener process and then execs the job. The terminal signals only the job's
 * group, so the listener stays in that group and reports the signals, until we send it a line.
 *
 * The listener must not be the job's child, and with `&` it could not trap SIGINT. So it starts in the
 * foreground, and kills the subshell that waits for it. If we die, it kills the shell of `lendingScript`,
 * which would otherwise take the terminal from the user's shell.
 */
function leaderScript(reportFd: number, stderrFd: number): string {
  const listener = `
trap "" TERM TSTP TTIN TTOU
for name in HUP INT QUIT; do trap "again=1; echo SIG$name" $name; done
echo "started $1 $$"
kill -s PIPE $PPID
until again=; read -r line; do [ "$again" ] || { kill -s KILL "$2"; exit; }; done`
  return `
(/bin/sh -c '${listener}' "$0" $$ $PPID; :) <&${reportFd} >&${reportFd}
exec "$@" 2>&${stderrFd} ${stderrFd}>&- ${reportFd}>&-`
}

/**
 * Renames the environment variables while they pass through the shells, which would change some and drop
 * names such as `a.b`. `env -S` restores them, without exposing the values as arguments.
 */
function hideEnvironment(command: readonly string[], env: NodeJS.ProcessEnv): CommandWithEnvironment {
  if (spawnSync(ENV, ['-S', '-i --'], { stdio: 'ignore' }).status !== 0) return { command, env }
  const entries = Object.entries(env).filter(([, value]) => value !== undefined)
  const references = entries.map((_, k) => `\${V${k}}`).join(' ')
  // Run a path that contains "=" through `nice`, because env would take it for a variable.
  const prefix = command[0]!.includes('=') ? ['/usr/bin/nice', '-n', '0', '--'] : []
  return {
    command: [ENV, '-S', `-i -- ${references}`, ...prefix, ...command],
    env: Object.fromEntries(entries.map(([name, value], k) => [`V${k}`, `${name}=${value}`])),
  }
}

/**
 * Reads the reports of the shell from `asForegroundJob`. All terminal signals are reported before the exit.
 */
export function followForegroundJob(
  shell: ChildProcess,
  reportFd: number,
  shellExited: Promise<JobExit>,
  onSignal: (signal: NodeJS.Signals) => void,
): Promise<{ leader: JobLeader; exited: Promise<JobExit> }> {
  const report = shell.stdio[reportFd] as Socket
  const closed = new Promise((resolve) => report.on('error', () => {}).once('close', resolve))
  const { session } = processStat('self')!
  let hasMessage = false
  const exited = shellExited.then(async ({ code, signal }) => {
    report.end('\n')
    await Promise.race([closed, setTimeout(LAST_REPORT_MS)])
    return { code, signal: hasMessage ? signalOf(code) : signal }
  })
  return new Promise((resolve, reject) => {
    void closed.then(() => reject(new CliError(EXIT.notExecutable, '/bin/sh could not start the command')))
    createInterface(report)
      .on('error', () => {})
      .on('line', (line) => {
        const [word, pid, listener] = line.split(' ')
        if (word === 'started')
          resolve({
            leader: { pid: Number(pid), session, shell: shell.pid!, listener: Number(listener) },
            exited,
          })
        else if (line in constants.signals) onSignal(line as NodeJS.Signals)
        else hasMessage = line !== 'continued'
      })
  })
}

function signalOf(code: number): NodeJS.Signals | null {
  const signals = Object.keys(constants.signals) as NodeJS.Signals[]
  return signals.find((signal) => exitCodeOfSignal(signal) === code) ?? null
}
