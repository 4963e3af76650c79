import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { CliError, EXIT, exitCodeOfChild } from '../../exit-codes.js'
import type { JobExit, JobLeader } from '../state.js'
import { inheritedDescriptors } from './descriptors.js'
import type { OutputCopy } from './output-copy.js'
import { asForegroundJob, followForegroundJob } from './terminal.js'

interface JobLaunch {
  readonly command: readonly string[]
  readonly env: NodeJS.ProcessEnv
  readonly output: OutputCopy | undefined
  /** It is called at the last moment, and throws to prevent the start. */
  assertHeld(): void
  onTerminalSignal(signal: NodeJS.Signals): void
}

/**
 * Starts a command in a process group of its own, with our descriptors, and if possible our terminal.
 * Rejects with a `CliError` if it cannot be started, with the exit code that env(1) has for that.
 */
export async function startJob(launch: JobLaunch): Promise<{ leader: JobLeader; exited: Promise<JobExit> }> {
  const foreground = asForegroundJob(launch.command, launch.env, inheritedDescriptors)
  const { command, env } = foreground ?? launch
  const [file = '', ...args] = command
  const stdio: (number | 'pipe')[] = [0, (await launch.output?.open()) ?? 1, 2]
  for (const fd of inheritedDescriptors) stdio[fd] = fd
  if (foreground !== undefined) stdio[foreground.reportFd] = 'pipe'
  launch.assertHeld()
  let child: ChildProcess
  try {
    const detached = foreground === undefined
    child = spawn(file, args, { detached, env, stdio: Array.from(stdio, (each) => each ?? 'ignore') })
    await once(child, 'spawn')
  } catch (error) {
    throw startFailure(file, error as NodeJS.ErrnoException)
  }
  launch.output?.start(child.stdout)
  const exited = once(child, 'exit').then(([code, signal]) => ({
    code: exitCodeOfChild(code, signal),
    signal,
  }))
  if (foreground === undefined) return { leader: { pid: child.pid! }, exited }
  return await followForegroundJob(child, foreground.reportFd, exited, launch.onTerminalSignal)
}

function startFailure(file: string, error: NodeJS.ErrnoException): CliError {
  if (error.code === 'ENOENT' || file === '')
    return new CliError(EXIT.notFound, `command not found: ${file}. Check its spelling and the PATH`)
  return new CliError(EXIT.notExecutable, `cannot run ${file} (${error.code}): check its permissions`)
}
