import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { finished } from 'node:stream/promises'
import { CliError, EXIT, exitCodeOfChild } from '../exit-codes.js'
import { type JobIdentity, type ProcessSet, processesInGroup, processesOfJob } from './job-processes.js'
import { processStat } from './process-table.js'
import { asForegroundJob, canLendTerminal } from './terminal.js'

/** A command that runs in a process group of its own. */
export interface ProcessGroup {
  readonly identity: JobIdentity
  /** The processes that have stayed in the group. */
  readonly members: ProcessSet
  /** All processes of the command, wherever they have moved. */
  readonly job: ProcessSet
  /** The exit code of the command; 128 + n if signal n ended it. */
  readonly exited: Promise<number>
  /** Resolves when `onOutput` will not be called again: every process that could write has exited. */
  readonly outputEnded: Promise<void>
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
  // The name is unique, not the value, so that a command under two locks has both marks.
  const mark = `LOCKKEEPER_JOB_${randomBytes(8).toString('hex')}`
  const child = spawn(file, args, {
    detached: !getsTerminal,
    stdio: ['inherit', stdout, 'inherit', getsTerminal ? 'pipe' : 'ignore'],
    env: { ...process.env, ...env, [mark]: '1' },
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
  const startedAt = processStat('self')?.startedAt ?? 0
  const identity = { group: id, mark, startedAt, ...(getsTerminal && { shell: child.pid! }) }
  return { identity, members: processesInGroup(id), job: processesOfJob(identity), exited, outputEnded }
}

/** The process group that the shell of `asForegroundJob` has started. */
async function jobOf(shell: ChildProcess): Promise<number> {
  const report = shell.stdio[3]!
  const [line] = await Promise.race([once(report, 'data'), once(report, 'end')])
  if (line === undefined) throw new CliError(EXIT.notExecutable, '/bin/sh could not start the command')
  return Number(line)
}

function startFailure(file: string, error: NodeJS.ErrnoException): CliError {
  if (error.code === 'ENOENT')
    return new CliError(EXIT.notFound, `command not found: ${file}. Check its spelling and the PATH`)
  return new CliError(EXIT.notExecutable, `cannot run ${file} (${error.code}): check its permissions`)
}
