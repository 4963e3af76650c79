import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'

/** Matches that field of /proc/PID/stat, so that older processes need not be parsed. */
const STARTED_AT = /\) (?:[^ )]+ ){19}(\d+)[^)]*$/

export interface ListedProcess {
  readonly pid: number
  readonly name: string
  readonly parent: number
  readonly group: number
  /** It is 0 where the system does not say it. */
  readonly session: number
  /** A later process with the same pid has a greater value. */
  readonly startedAt: number
  /** It has exited, and its parent has not collected its exit code. */
  readonly isZombie: boolean
  /** Which of SIGINT, SIGQUIT and SIGTSTP it ignores, where the system says it. */
  readonly ignored: readonly NodeJS.Signals[]
}

/** What Linux says about a process in /proc/PID/stat: see proc(5). */
export interface ProcessStat extends ListedProcess {
  /** Whether it has a controlling terminal. */
  readonly hasTerminal: boolean
  /** Whether its group is the one that may read from that terminal. */
  readonly isInForeground: boolean
  /** The signals that it catches or blocks, so that it may react to them in its own way. */
  readonly handledMask: number
}

/** Undefined if the process is gone, or the system has no /proc. */
export function processStat(pid: number | 'self'): ProcessStat | undefined {
  const line = readOfProcess(pid, 'stat')
  return line === '' ? undefined : parseStat(line)
}

function parseStat(line: string): ProcessStat {
  // The name before these fields may contain spaces and parentheses.
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ')
  const {
    0: state,
    1: parent,
    2: group,
    3: session,
    4: terminal,
    5: foregroundGroup,
    17: threads,
    19: startedAt,
    29: blockedMask,
    30: ignoredMask,
    31: caughtMask,
  } = fields
  return {
    pid: Number.parseInt(line, 10),
    name: line.slice(line.indexOf('(') + 1, line.lastIndexOf(')')),
    parent: Number(parent),
    group: Number(group),
    session: Number(session),
    startedAt: Number(startedAt),
    // The state is that of the first thread, and others may still run.
    isZombie: state === 'Z' && threads === '1',
    ignored: (['SIGINT', 'SIGQUIT', 'SIGTSTP'] as const).filter(
      (signal) => Number(ignoredMask) & (1 << (constants.signals[signal] - 1)),
    ),
    hasTerminal: terminal !== '0',
    isInForeground: group === foregroundGroup,
    handledMask: Number(blockedMask) | Number(caughtMask),
  }
}

/** Lists the processes of this machine from this `startedAt` on, or none if the system does not show them. */
export function listProcesses(platform: NodeJS.Platform, startedFrom = 0): ListedProcess[] {
  if (platform !== 'linux') return listedByPs().filter(({ startedAt }) => startedAt >= startedFrom)
  // There is no /proc, or it has the ids of another PID namespace.
  if (processStat('self')?.pid !== process.pid) return []
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  const lines = pids.map((pid) => readOfProcess(pid, 'stat'))
  return lines.filter((line) => Number(STARTED_AT.exec(line)?.[1]) >= startedFrom).map(parseStat)
}

/** The variables that a process was started with, separated by NUL. It is empty if they can't be read. */
export function environmentOfProcess(pid: number): string {
  return readOfProcess(pid, 'environ')
}

/** The end of each job waits for a listing, and Node.js reads UTF-8 several times as fast as other encodings. */
function readOfProcess(pid: number | 'self', file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8')
  } catch {
    return ''
  }
}

function listedByPs(): ListedProcess[] {
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart', 'comm'].flatMap((name) => ['-o', `${name}=`])
  const { stdout } = spawnSync('/bin/ps', ['-A', ...columns], { encoding: 'utf8', env: { LC_ALL: 'C' } })
  const rows = (stdout ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S+) +(.*? \d{4}) +(.*)$/gm)
  return [...rows].map(([, pid, parent, group, state, started, name]) => ({
    pid: Number(pid),
    name: name!,
    parent: Number(parent),
    group: Number(group),
    session: 0,
    startedAt: Date.parse(started!),
    isZombie: state!.startsWith('Z'),
    ignored: [],
  }))
}
