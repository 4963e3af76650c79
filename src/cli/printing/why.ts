import type { NameInfo } from '../../client/index.js'
import { ownerText } from './claims.js'
import { formatCount } from './count.js'
import { formatDuration } from './durations.js'
import { unavailability } from './name.js'
import { printable } from './table.js'
import { type WaitingHolder, waitChain } from './wait-chain.js'

/** The holders of a name, what they wait for themselves, and so on. `names`: all that are in use, with all waiters. */
export function whyText(name: string, names: readonly NameInfo[]): string {
  const state = names.find((each) => each.name === name)
  if (state === undefined) return `"${printable(name)}" is not in use.`
  return [...queueLines(state), ...linesOf(name, waitChain(state, names), 0)].map(printable).join('\n')
}

/** How many wait, for how long, and whether the name is granted at all. */
export function queueLines(state: NameInfo): string[] {
  const { name, waiterCount } = state
  const [first] = state.waiters
  const queue =
    first === undefined
      ? `Nobody waits for "${name}".`
      : `${formatCount(waiterCount, 'request')} for "${name}" ${waiterCount === 1 ? 'waits' : 'wait'}, the first for ${formatDuration(first.elapsedMs)}.`
  const reason = unavailability(state)
  return reason === undefined ? [queue] : [queue, `It is granted to nobody now: ${reason}.`]
}

function linesOf(name: string, holders: readonly WaitingHolder[], depth: number): string[] {
  const indent = '  '.repeat(depth)
  return holders.flatMap(({ holder, waits, repeated }) => [
    `${indent}"${name}" is held by ${ownerText(holder)} for ${formatDuration(holder.elapsedMs)}, token ${holder.token}.`,
    ...(repeated === undefined ? [] : [`${indent}  ${repeated.text}`]),
    ...waits.flatMap(({ state, waiter, holders: next }) => [
      `${indent}  It has waited for "${state.name}" for ${formatDuration(waiter.elapsedMs)}:`,
      ...linesOf(state.name, next, depth + 2),
    ]),
  ])
}
