/** Selects the processes to which the rules of lifecycle.ts apply. */
import type { JobProcess } from './state.js'

/**
 * Returns the orphaned workers that still need a stop signal, with their descendants in the same group. Like
 * the main process, an orphan must stop its other groups itself.
 */
export function orphansIn(
  all: readonly JobProcess[],
  received: Readonly<Record<string, unknown>>,
): JobProcess[] {
  const byPid = new Map(all.map((each) => [each.pid, each]))
  const isDue = ({ id, parent, group, isNested }: JobProcess): boolean => {
    if (isNested || id in received) return false
    const above = byPid.get(parent)
    return above === undefined || (above.group === group && isDue(above))
  }
  return all.filter(isDue)
}

/**
 * Returns the descendants of the main process that Ctrl-C misses. The jobs of an interactive shell are left
 * out, because Ctrl-C at its prompt only clears the line. Such a shell ignores SIGTSTP, as job control
 * requires.
 */
export function missedByTerminal(all: readonly JobProcess[], main: number): JobProcess[] {
  const found = new Set(all.filter(({ pid }) => pid === main))
  for (const { pid, ignored } of found)
    if (!ignored.includes('SIGTSTP')) for (const each of all) if (each.parent === pid) found.add(each)
  return [...found].filter(({ group, isNested }) => group !== main && !isNested)
}

/**
 * Filters out daemons. A nested job always has its own session, so it counts as a daemon only if its wrapper
 * is one.
 */
export function withoutDaemons(all: readonly JobProcess[]): JobProcess[] {
  const daemons = new Set(all.filter((each) => each.hasLeftSession && !each.isNested).map(({ pid }) => pid))
  const hasDaemonWrapper = all.some(({ isNested, parent }) => isNested && daemons.has(parent))
  return all.filter(({ pid, isNested }) => (isNested ? !hasDaemonWrapper : !daemons.has(pid)))
}
