import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, constants } from 'node:fs'
import { messageOf } from '../../../platform/error-message.js'
import { CliError, EXIT, exitCodeOfChild } from '../../exit-codes.js'
import { pendingInput } from '../pending-input.js'
import type { JobExit, JobLeader } from '../state.js'
import { inheritedDescriptors } from './descriptors.js'
import type { JobIsolation } from './job.js'
import { JobPipes } from './job-pipes.js'
import type { OutputCopy } from './output-copy.js'
import { asForegroundJob, followForegroundJob } from './terminal.js'

interface JobLaunch {
  readonly command: readonly string[]
  readonly env: NodeJS.ProcessEnv
  readonly isolation: JobIsolation | undefined
  readonly output: OutputCopy | undefined
  /** Called just before the start. Throws to prevent it. */
  assertHeld(): void
  onTerminalSignal(signal: NodeJS.Signals): void
}

interface StartedJob {
  readonly leader: JobLeader
  readonly exited: Promise<JobExit>
  /** Call this when the job has ended. It resolves when the rest of its output has been read. */
  readOutput(): Promise<void> | undefined
}

/**
 * Starts a command in its own process group. On failure, rejects with a `CliError` that has env(1)'s exit
 * code.
 */
export function startJob(launch: JobLaunch): Promise<StartedJob> {
  const { isolation } = launch
  return isolation === undefined ? startInOurPlace(launch) : inTurn(() => startIsolated(launch, isolation))
}

let lastStart: Promise<unknown> = Promise.resolve()

/**
 * Starts jobs one at a time, handling input in between. `spawn` blocks, so a burst of starts would delay the
 * session's renewal.
 */
function inTurn(start: () => Promise<StartedJob>): Promise<StartedJob> {
  const started = lastStart.then(start)
  lastStart = started.then(pendingInput, pendingInput)
  return started
}

/** The command gets our descriptors, and if possible our terminal. */
async function startInOurPlace(launch: JobLaunch): Promise<StartedJob> {
  const foreground = asForegroundJob(launch.command, launch.env, inheritedDescriptors)
  const { command, env } = foreground ?? launch
  const stdio: (number | 'pipe')[] = [0, (await launch.output?.open()) ?? 1, 2]
  for (const fd of inheritedDescriptors) stdio[fd] = fd
  if (foreground !== undefined) stdio[foreground.reportFd] = 'pipe'
  launch.assertHeld()
  const { child, exited } = await spawnCommand(command, {
    detached: foreground === undefined,
    env,
    stdio: Array.from(stdio, (each) => each ?? 'ignore'),
  })
  launch.output?.start(child.stdout)
  const readOutput = () => launch.output?.close()
  if (foreground === undefined) return { leader: { pid: child.pid! }, exited, readOutput }
  const followed = await followForegroundJob(child, foreground.reportFd, exited, launch.onTerminalSignal)
  return { ...followed, readOutput }
}

async function startIsolated(launch: JobLaunch, isolation: JobIsolation): Promise<StartedJob> {
  const { command, env } = launch
  const cwd = isolation.directory
  assertEnterable(cwd)
  using pipes = await JobPipes.open(isolation)
  launch.assertHeld()
  const { child, exited } = await spawnCommand(command, { detached: true, cwd, env, stdio: pipes.stdio })
  return { leader: { pid: child.pid! }, exited, readOutput: pipes.connect(child) }
}

async function spawnCommand(
  [file = '', ...args]: readonly string[],
  options: SpawnOptions,
): Promise<{ child: ChildProcess; exited: Promise<JobExit> }> {
  let child: ChildProcess
  try {
    child = spawn(file, args, options)
    await once(child, 'spawn')
  } catch (error) {
    throw startFailure(file, error as NodeJS.ErrnoException)
  }
  const exited = once(child, 'exit').then(([code, signal]) => ({
    code: exitCodeOfChild(code, signal),
    signal,
  }))
  return { child, exited }
}

/** Checks the directory first, because `spawn` reports a missing directory as a missing program. */
function assertEnterable(directory: string): void {
  try {
    accessSync(directory, constants.X_OK)
  } catch (error) {
    throw new CliError(EXIT.notExecutable, `cannot run the command in its directory: ${messageOf(error)}`)
  }
}

function startFailure(file: string, error: NodeJS.ErrnoException): CliError {
  if (error.code === 'ENOENT' || file === '')
    return new CliError(EXIT.notFound, `command not found: ${file}. Check its spelling and the PATH`)
  return new CliError(EXIT.notExecutable, `cannot run ${file} (${error.code}): check its permissions`)
}
