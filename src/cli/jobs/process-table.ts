import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'

/** Matches the start time in /proc/PID/stat, so that older processes can be skipped unparsed. */
const STARTED_AT = /\) (?:[^ )]+ ){19}(\d+)[^)]*$/

export interface ListedProcess {
  readonly pid: number
  readonly name: string
  readonly parent: number
  readonly group: number
  /** The session id, or 0 if the system does not report it. */
  readonly session: number
  /** The start time, which distinguishes processes that reuse a pid. */
  readonly startedAt: number
  readonly isZombie: boolean
  /** Which of SIGINT, SIGQUIT and SIGTSTP the process ignores. Empty if the system does not report it. */
  readonly ignored: readonly NodeJS.Signals[]
}

/** What Linux says about a process in /proc/PID/stat: see proc(5). */
export interface ProcessStat extends ListedProcess {
  readonly hasTerminal: boolean
  readonly isInForeground: boolean
  /** The mask of the signals that the process catches or blocks. */
  readonly handledMask: number
}

/** Returns undefined if the process is gone, or the system has no /proc. */
export function processStat(pid: number | 'self'): ProcessStat | undefined {
  const line = readOfProcess(pid, 'stat')
  return line === '' ? undefined : parseStat(line)
}

function parseStat(line: string): ProcessStat {
  // Split after the last parenthesis, because the process name may contain spaces and parentheses.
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
    // `state` describes only the first thread, so check that no other thread runs.
    isZombie: state === 'Z' && threads === '1',
    ignored: (['SIGINT', 'SIGQUIT', 'SIGTSTP'] as const).filter(
      (signal) => Number(ignoredMask) & (1 << (constants.signals[signal] - 1)),
    ),
    hasTerminal: terminal !== '0',
    isInForeground: group === foregroundGroup,
    handledMask: Number(blockedMask) | Number(caughtMask),
  }
}

/** Lists the processes that started at or after `startedFrom`, or none if the system hides them. */
export function listProcesses(platform: NodeJS.Platform, startedFrom = 0): ListedProcess[] {
  if (platform !== 'linux') return listedByPs().filter(({ startedAt }) => startedAt >= startedFrom)
  // Give up if there is no /proc, or it belongs to another PID namespace.
  if (processStat('self')?.pid !== process.pid) return []
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  const lines = pids.map((pid) => readOfProcess(pid, 'stat'))
  return lines.filter((line) => Number(STARTED_AT.exec(line)?.[1]) >= startedFrom).map(parseStat)
}

/** Returns a process's initial environment, separated by NUL, or '' if it is unreadable. */
export function environmentOfProcess(pid: number): string {
  return readOfProcess(pid, 'environ')
}

/**
 * Reads as UTF-8, which Node.js decodes fastest. Speed matters, because each job's end waits for a process
 * listing.
 */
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
