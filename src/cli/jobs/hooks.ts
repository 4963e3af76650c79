/** Hooks and checks are shell lines of the user. They run next to a job, and are not a part of it. */
import { spawn, spawnSync } from 'node:child_process'
import { InvalidArgumentError, Option } from 'commander'
import { LIMITS } from '../../machine/commands/limits.js'
import { messageOf } from '../errors.js'
import { duration } from '../parsers.js'
import { formatDuration } from '../printing/durations.js'
import { JobProcesses, newMark, sendSignal } from './job-processes.js'
import { printInBackground } from './messages.js'
import { processStat } from './process-table.js'

const SHELL = '/bin/sh'
/** Matches the program at the start of a line, if the shell would not expand its name. */
const PROGRAM = /^\s*(?:'([^']+)'|"([^"$`\\]+)"|([\w./+-]+))(?=$|[;|&]|\s(?!\s*\())/
const IS_RUNNABLE = 'case $0 in */*) [ -f "$0" ] && [ -x "$0" ] ;; *) command -v -- "$0" ;; esac'

/** Parses an option. A hook may first be needed in a failure months later, so what can be checked is checked now. */
export function shellLine(line: string): string {
  if (line.trim() === '') throw new InvalidArgumentError('It is empty.')
  const { status, stderr } = spawnSync(SHELL, ['-n', '-c', '--', line], { encoding: 'utf8' })
  if (status !== 0) throw new InvalidArgumentError(`${SHELL} does not accept it: ${stderr?.trim()}`)
  const program = PROGRAM.exec(line)?.slice(1).join('')
  if (program !== undefined && spawnSync(SHELL, ['-c', IS_RUNNABLE, program]).status !== 0)
    throw new InvalidArgumentError(`"${program}" was not found, or is not executable.`)
  return line
}

export function hookTimeoutOption(): Option {
  return new Option('--hook-timeout <duration>', 'kill a hook that runs for longer, and count it as failed')
    .argParser(duration(1, LIMITS.waitMsMax))
    .default(30_000, '30s')
}

interface ShellRun {
  readonly env: NodeJS.ProcessEnv
  readonly timeoutMs: number
  /** It kills the line. */
  readonly signal?: AbortSignal
}

/** Resolves with true if the hook has succeeded, and otherwise prints why it has not. */
export async function runHook(flag: string, line: string, run: ShellRun): Promise<boolean> {
  const problem = await runShellLine(line, run, 'inherit')
  if (problem !== undefined) printInBackground(`${flag} has failed: ${problem}`)
  return problem === undefined
}

/** Resolves with the reason if the line fails. A line that is killed takes its descendants with it, and one that exits leaves them. */
export async function runShellLine(
  line: string,
  { env, timeoutMs, signal }: ShellRun,
  output: 'inherit' | 'ignore',
): Promise<string | undefined> {
  const mark = newMark()
  let timer: NodeJS.Timeout | undefined
  let onAbort = (): void => {}
  try {
    const child = spawn(SHELL, ['-c', '--', line], {
      detached: true,
      stdio: ['ignore', output, output],
      env: { ...env, [mark]: '1' },
    })
    return await new Promise((resolve, reject) => {
      // This does not wait for the exit, because a process that hangs on a dead disk outlives SIGKILL.
      const kill = (reason: string): void => {
        if (child.pid !== undefined) killFamily(child.pid, mark)
        resolve(reason)
      }
      timer = setTimeout(kill, timeoutMs, `it did not end within ${formatDuration(timeoutMs)}`)
      onAbort = () => kill('it was killed')
      signal?.addEventListener('abort', onAbort)
      child.on('error', reject).on('exit', (code, endedBy) => {
        if (code === 0) resolve(undefined)
        else resolve(code === null ? `it was ended by ${endedBy}` : `its exit code is ${code}`)
      })
    })
  } catch (error) {
    return `it could not be started: ${messageOf(error)}`
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', onAbort)
  }
}

function killFamily(pid: number, mark: string): void {
  const family = new JobProcesses({ mark, startedAt: processStat('self')?.startedAt ?? 0 })
  // The first search still sees who descends from whom, and the second finds what was started meanwhile.
  for (const _ of [1, 2]) {
    const found = family.list({ pid })
    sendSignal(-pid, 'SIGKILL')
    for (const each of found) sendSignal(each.pid, 'SIGKILL')
  }
}
