/** Hooks and checks are shell lines of the user. They run next to a job, and are not a part of it. */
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
/** A process that outlives SIGKILL for this long belongs to another user, or hangs in the kernel. A demotion may be waiting. */
const KILL_MS = 300
const POLL_MS = 20

export interface ShellLine {
  /** The option that has given it. */
  readonly flag: '--on-elected' | '--on-lost' | '--check'
  readonly line: string
  readonly env: NodeJS.ProcessEnv
  readonly timeoutMs: number
}

/** With this, any process can find a line that runs, and its descendants. */
export interface LineProcesses {
  readonly mark: string
  /** It is unknown until the shell has started. */
  readonly pid?: number | undefined
}

interface ShellRun {
  /** Its stdout and stderr. */
  readonly output: readonly (HookStream | 'pipe')[]
  readonly mark?: string
  /** It kills the line. */
  readonly signal?: AbortSignal | undefined
  onSpawn?(child: ChildProcess): void
  /** It is called if processes survive the kill. */
  onSurvivors?(areRunning: () => boolean): void
}

interface HookRun extends Omit<ShellRun, 'output'> {
  /** It is asked at the last moment. */
  mayStart?(): boolean
}

/** Resolves with true if the hook has succeeded. If it has failed, this prints why. */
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

/** Resolves with the reason if the line fails. A line that is killed takes its descendants with it, and one that exits leaves them. */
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

/** Kills a line with its descendants, and names those that survive. */
export async function killLine(
  flag: ShellLine['flag'],
  { mark, pid }: LineProcesses,
  onSurvivors?: ShellRun['onSurvivors'],
): Promise<void> {
  const family = new JobProcesses({ mark, startedAt: 0 })
  const list = () => family.list(pid === undefined ? undefined : { pid })
  // The first search still sees who descends from whom, and the others find what was started meanwhile.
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

/** Returns true while the shell of a line runs. If its pid is unknown, any process of the line counts. */
export function isLineRunning({ mark, pid }: LineProcesses): boolean {
  if (pid === undefined) return new JobProcesses({ mark, startedAt: 0 }).list(undefined).length > 0
  return sendSignal(pid, 0) && !processStat(pid)?.isZombie
}
