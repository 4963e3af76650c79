import type { NameInfo } from '../../client/index.js'
import { ownerText } from './claims.js'
import { formatCount } from './count.js'
import { formatDuration } from './durations.js'
import { conditionOf } from './kinds.js'
import { cooldownRemedy, unavailability, unknownText } from './name.js'
import { printable } from './table.js'
import { type WaitingHolder, waitChain } from './wait-chain.js'

/**
 * Describes the wait-for chain of `name`. `names` must include it and every name with waiters, each with all
 * its waiters.
 */
export function whyText(name: string, names: readonly NameInfo[]): string {
  const state = names.find((each) => each.name === name)
  if (state === undefined) return printable(`"${name}" is not in use.`)
  const unknown = state.unknownKey === undefined ? [] : [unknownText(state.unknownKey, state.description)]
  const lines = [
    ...unknown,
    ...queueLines(state),
    ...(unknown.length > 0 ? [] : useLines(state)),
    ...forcedLines(state),
    ...linesOf(name, waitChain(state, names), 0),
    ...obstacleLines(state),
  ]
  return lines.map(printable).join('\n')
}

/** Describes a cooldown, election, stored result or group on the name. */
function useLines(state: NameInfo): string[] {
  const { storedResult, storedResultLeftMs, memberCount, cooldownLeftMs } = state
  return [
    cooldownLeftMs > 0 && `${cooldownRemedy(state)}.`,
    conditionOf(state).text === 'elected' &&
      state.waiterCount > 0 &&
      'It looks like an election, whose candidates stand by.',
    storedResult && `Its work is done, which is stored for ${formatDuration(storedResultLeftMs)}.`,
    memberCount > 0 &&
      `It has ${formatCount(memberCount, 'member')}. Only its clients know how many a barrier needs.`,
  ].filter((line) => typeof line === 'string')
}

function forcedLines({ interventions }: NameInfo): string[] {
  return interventions
    .filter(({ kind }) => kind === 'forceRelease' || kind === 'steal')
    .slice(-1)
    .map(
      ({ agoMs }) =>
        `It was taken by force ${formatDuration(agoMs)} ago, so an earlier holder may still be at work.`,
    )
}

/**
 * Describes other obstacles: a holder that waits for itself, or a further name that the first waiter needs.
 */
function obstacleLines({ name, waiters, holders, waitReason }: NameInfo): string[] {
  const holding = new Set(holders.map(({ sessionId }) => sessionId))
  const own = waiters.find(({ sessionId, mode }) => mode !== 'permits' && holding.has(sessionId))
  return [
    ...(own === undefined
      ? []
      : [`${ownerText(own)} holds "${name}" and also waits for it, perhaps for itself.`]),
    ...(waitReason === undefined || waitReason.name === name ? [] : [otherNameText(waitReason)]),
  ]
}

/** Says which other name the first waiter is blocked on. */
export function otherNameText({ name, text }: NonNullable<NameInfo['waitReason']>): string {
  const other = name === '' ? 'a name that you may not read' : `"${name}", which is ${text}`
  return `The first waiter also needs ${other}.`
}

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
    ...waits.flatMap(({ state, waiter, count, holders: next, omission }) => [
      `${indent}  It has waited for "${state.name}" for ${formatDuration(waiter.elapsedMs)}${count > 1 ? `, with ${formatCount(count, 'request')}` : ''}:`,
      ...(omission === undefined ? [] : [`${indent}    ${omission}`]),
      ...linesOf(state.name, next, depth + 2),
    ]),
  ])
}
