import { readdirSync, readFileSync } from 'node:fs'

/** What Linux says about a process in /proc/PID/stat: see proc(5). */
interface ProcessStat {
  readonly pid: number
  readonly group: number
  /** It has exited, and its parent has not collected its exit code. */
  readonly isZombie: boolean
  /** Whether it has a controlling terminal. */
  readonly hasTerminal: boolean
  /** Whether its group is the one that may read from that terminal. */
  readonly isInForeground: boolean
}

/** Undefined if the process is gone, or the system has no /proc. */
export function processStat(pid: number | 'self'): ProcessStat | undefined {
  let line: string
  try {
    line = readFileSync(`/proc/${pid}/stat`, 'latin1')
  } catch {
    return undefined
  }
  // The name before these fields may contain spaces and parentheses.
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ')
  const { 0: state, 2: group, 4: terminal, 5: foregroundGroup, 17: threads } = fields
  return {
    pid: Number.parseInt(line, 10),
    group: Number(group),
    // The state is that of the first thread, and others may still run.
    isZombie: state === 'Z' && threads === '1',
    hasTerminal: terminal !== '0',
    isInForeground: group === foregroundGroup,
  }
}

/**
 * Whether all that is left of a process group are zombies, which still accept signals. They stay forever if PID 1 does not
 * collect them, as Node.js does not. False if that can't be known.
 */
export function hasOnlyZombies(group: number): boolean {
  // There is no /proc, or it has the ids of another PID namespace.
  if (processStat('self')?.pid !== process.pid) return false
  const zombies = membersOf(group)
  if (zombies.length === 0 || !zombies.every(({ isZombie }) => isZombie)) return false
  // One of them may have started another process while /proc was read.
  return membersOf(group).every(({ pid }) => zombies.some((zombie) => zombie.pid === pid))
}

function membersOf(group: number): ProcessStat[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  return pids.flatMap((pid) => processStat(pid) ?? []).filter((stat) => stat.group === group)
}
