import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { finished } from 'node:stream/promises'
import { CliError, EXIT, exitCodeOfChild } from '../exit-codes.js'
import { hasOnlyZombies } from './process-table.js'
import { asForegroundJob, canLendTerminal } from './terminal.js'

/** A command and the processes it starts, except those that move to another group. */
export interface ProcessGroup {
  /** Also the pid of its first process. */
  readonly id: number
  /** The pid of the shell that lends the terminal to the group, if it has the terminal. */
  readonly shell?: number
  /** The exit code of the command; 128 + n if signal n ended it. */
  readonly exited: Promise<number>
  /** Resolves when `onOutput` will not be called again: every process that could write has exited. */
  readonly outputEnded: Promise<void>
  /** Whether any process of the group is running. */
  isAlive(): boolean
  /** Signals all of them; has no effect if none is running. */
  signal(signal: NodeJS.Signals): void
}

/**
 * Starts `command` in a process group of its own, with our stdin, stdout and stderr, and if possible our terminal.
 * `onOutput` also gets what it writes to stdout.
 * Rejects with a `CliError` if it cannot be started, with the exit code that env(1) has for that.
 */
export async function startProcessGroup(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  onOutput?: (chunk: Buffer) => void,
): Promise<ProcessGroup> {
  const getsTerminal = canLendTerminal()
  const [file = '', ...args] = getsTerminal ? asForegroundJob(command) : command
  const stdout = onOutput === undefined ? 'inherit' : 'pipe'
  const child = spawn(file, args, {
    detached: !getsTerminal,
    stdio: ['inherit', stdout, 'inherit', getsTerminal ? 'pipe' : 'ignore'],
    env: { ...process.env, ...env },
  })
  if (onOutput !== undefined) child.stdout?.on('data', onOutput).pipe(process.stdout, { end: false })
  const exited = new Promise<number>((resolve) => {
    child.once('exit', (code, signal) => resolve(exitCodeOfChild(code, signal)))
  })
  await new Promise<void>((resolve, reject) => {
    child.once('spawn', resolve)
    child.once('error', (error) => reject(startFailure(file, error)))
  })
  const id = getsTerminal ? await jobOf(child) : child.pid!
  const outputEnded = child.stdout === null ? Promise.resolve() : finished(child.stdout)
  return {
    id,
    ...(getsTerminal && { shell: child.pid! }),
    exited,
    outputEnded,
    isAlive: () => signalGroup(id, 0) && !hasOnlyZombies(id),
    signal: (signal) => void signalGroup(id, signal),
  }
}

/** The process group that the shell of `asForegroundJob` has started. */
async function jobOf(shell: ChildProcess): Promise<number> {
  const report = shell.stdio[3]!
  const [line] = await Promise.race([once(report, 'data'), once(report, 'end')])
  if (line === undefined) throw new CliError(EXIT.notExecutable, '/bin/sh could not start the command')
  return Number(line)
}

/** Whether there was a process to signal. */
function signalGroup(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-id, signal)
  } catch (error) {
    // EPERM: a process is left that belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

function startFailure(file: string, error: NodeJS.ErrnoException): CliError {
  if (error.code === 'ENOENT')
    return new CliError(EXIT.notFound, `command not found: ${file}. Check its spelling and the PATH`)
  return new CliError(EXIT.notExecutable, `cannot run ${file} (${error.code}): check its permissions`)
}
