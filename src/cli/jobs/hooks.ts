/** Runs the user's hooks and checks, which are shell lines. They run next to a job and are not part of it. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { systemClock } from '../../platform/clock.js'
import { pause } from '../../platform/pause.js'
import { outputForHook, printInBackground } from '../printing/background.js'
import { formatDuration } from '../printing/durations.js'
import { JobProcesses, newMark, sendSignal } from './job-processes.js'
import { pendingInput } from './pending-input.js'
import { processStat } from './process-table.js'
import { type HookStream, withRelayedOutput } from './relayed-output.js'

export const SHELL = '/bin/sh'
/**
 * How long to wait for processes to die after SIGKILL. The wait is short, because it may delay `--on-lost`.
 */
const KILL_MS = 300
const POLL_MS = 20

export interface ShellLine {
  /** The option that specified the shell line. */
  readonly flag: '--on-elected' | '--on-lost' | '--check'
  readonly line: string
  readonly env: NodeJS.ProcessEnv
  readonly timeoutMs: number
}

/** Identifies a running shell line and its descendants, so that any process can find them. */
export interface LineProcesses {
  readonly mark: string
  /** The shell's pid, once it has started. */
  readonly pid?: number | undefined
}

interface ShellRun {
  /** The shell's stdout and stderr. */
  readonly output: readonly (HookStream | 'pipe')[]
  readonly mark?: string
  /** Aborting this signal kills the shell and its descendants. */
  readonly signal?: AbortSignal | undefined
  onSpawn?(child: ChildProcess): void
  onSurvivors?(areRunning: () => boolean): void
}

interface HookRun extends Omit<ShellRun, 'output'> {
  /** Called just before the start. Returning false skips the hook. */
  mayStart?(): boolean
}

/** Resolves with true if the hook succeeds. Prints the reason if it fails. */
export async function runHook(hook: ShellLine, run: HookRun = {}): Promise<boolean> {
  let problem: string | undefined
  const runWith = async (output: readonly HookStream[]): Promise<boolean> => {
    if (run.mayStart?.() === false) return false
    problem = await runShellLine(hook, { ...run, output })
    return problem === undefined
  }
  const output = await outputForHook()
  const isOk = await (hook.flag === '--on-lost' ? withRelayedOutput(output, runWith) : runWith(output))
  if (problem !== undefined) printInBackground(`${hook.flag} has failed: ${problem}`)
  return isOk
}

/**
 * Resolves with the reason for a failure, or undefined on success. A timeout or abort kills the shell's
 * descendants too; a normal exit leaves them running.
 */
export async function runShellLine(
  { flag, line, env, timeoutMs }: ShellLine,
  { output, mark = newMark(), signal, onSpawn, onSurvivors }: ShellRun,
): Promise<string | undefined> {
  const over = new AbortController()
  const cutShort = (): void => over.abort()
  signal?.addEventListener('abort', cutShort)
  try {
    const child = spawn(SHELL, ['-c', '--', line], {
      detached: true,
      stdio: ['ignore', ...output],
      env: { ...env, [mark]: '1' },
    })
    onSpawn?.(child)
    const due = pause(systemClock, timeoutMs, over.signal).then(pendingInput)
    await Promise.race([once(child, 'exit'), due])
    if (child.exitCode === 0) return undefined
    if (child.exitCode !== null) return `its exit code is ${child.exitCode}`
    if (child.signalCode !== null) return `it was ended by ${child.signalCode}`
    await killLine(flag, { mark, pid: child.pid }, onSurvivors)
    return signal?.aborted ? 'it was killed' : `it did not end within ${formatDuration(timeoutMs)}`
  } catch (error) {
    return `it could not be started: ${(error as Error).message}`
  } finally {
    signal?.removeEventListener('abort', cutShort)
    over.abort()
  }
}

/** Kills a shell line with its descendants, and reports survivors. */
export async function killLine(
  flag: ShellLine['flag'],
  { mark, pid }: LineProcesses,
  onSurvivors?: ShellRun['onSurvivors'],
): Promise<void> {
  const family = new JobProcesses({ mark, startedAt: 0 })
  const list = () => family.list(pid === undefined ? undefined : { pid })
  // List before killing, while the parent links are intact. Later listings find newly started processes.
  let left = list()
  const untilMs = systemClock.nowMs() + KILL_MS
  while (left.length > 0 && systemClock.nowMs() < untilMs) {
    if (left.some(({ group }) => group === pid)) sendSignal(-pid!, 'SIGKILL')
    for (const each of left) sendSignal(each.pid, 'SIGKILL')
    await setTimeout(POLL_MS)
    left = list()
  }
  if (left.length === 0) return
  onSurvivors?.(() => list().length > 0)
  printInBackground(
    `could not stop ${left.map(({ label }) => label).join(', ')} of ${flag}. That goes on, so stop it yourself, and check this host`,
  )
}

/** True while the line's shell runs. If its pid is unknown, any process of the line counts. */
export function isLineRunning({ mark, pid }: LineProcesses): boolean {
  if (pid === undefined) return new JobProcesses({ mark, startedAt: 0 }).list(undefined).length > 0
  return sendSignal(pid, 0) && !processStat(pid)?.isZombie
}
