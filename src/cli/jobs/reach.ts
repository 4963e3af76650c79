/** Selects the processes to which the rules of lifecycle.ts apply. */
import type { JobProcess } from './state.js'

/**
 * Returns the orphaned workers that still need a stop signal, with their descendants in the same process
 * group. Descendants in other groups are left for the orphan to stop.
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
 * Returns the descendants of the main process that Ctrl-C does not reach. The jobs of an interactive shell
 * (one that ignores SIGTSTP) are left out, because Ctrl-C at its prompt only clears the line.
 */
export function missedByTerminal(all: readonly JobProcess[], main: number): JobProcess[] {
  const found = new Set(all.filter(({ pid }) => pid === main))
  for (const { pid, ignored } of found)
    if (!ignored.includes('SIGTSTP')) for (const each of all) if (each.parent === pid) found.add(each)
  return [...found].filter(({ group, isNested }) => group !== main && !isNested)
}

/**
 * Filters out daemons, which are recognized by having their own session. A nested `lockkeeper` job has one
 * too, so it counts as a daemon only if its wrapper does.
 */
export function withoutDaemons(all: readonly JobProcess[]): JobProcess[] {
  const daemons = new Set(all.filter((each) => each.hasLeftSession && !each.isNested).map(({ pid }) => pid))
  const hasDaemonWrapper = all.some(({ isNested, parent }) => isNested && daemons.has(parent))
  return all.filter(({ pid, isNested }) => (isNested ? !hasDaemonWrapper : !daemons.has(pid)))
}
