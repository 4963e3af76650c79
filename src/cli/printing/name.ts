import type { ClaimInfo, InterventionInfo, NameInfo } from '../../client/index.js'
import { interventionText, modeText, ownerText } from './claims.js'
import { formatCount } from './count.js'
import { formatDuration } from './durations.js'
import { commandFor } from './shell-word.js'
import { type Column, printable, renderTable } from './table.js'

export function nameText(state: NameInfo): string {
  const sections = [
    headingText(state),
    state.usage === undefined
      ? ''
      : section('USAGE, as counted by the node that answered', USAGE, usageRows(state.usage)),
    section('HOLDERS', HOLDERS, state.holders),
    section('WAITERS, next first', WAITERS, state.waiters.map(numbered)),
    section('MEMBERS, in the order in which they joined', MEMBERS, state.members),
    section('INTERVENTIONS, newest last', INTERVENTIONS, state.interventions),
  ]
  return sections.filter((text) => text !== '').join('\n\n')
}

/** Describes the name's suspension or cooldown, if any. */
export function unavailability({ suspension, cooldownLeftMs }: NameInfo): string | undefined {
  if (suspension !== undefined) {
    const { leftMs, note } = suspension
    const duration = leftMs === 0 ? 'until it is resumed' : `for ${formatDuration(leftMs)}`
    return `suspended ${duration}${note === '' ? '' : ` (${note})`}`
  }
  return cooldownLeftMs > 0 ? `in cooldown for ${formatDuration(cooldownLeftMs)}` : undefined
}

/**
 * Explains how to end a cooldown, which outlasts a forced release because the old holder may still be
 * working.
 */
export function cooldownRemedy({ name, unknownKey }: NameInfo): string {
  // If the outcome of a `once` key is unknown, don't suggest ending its cooldown: the next caller would
  // repeat the work.
  if (unknownKey !== undefined)
    return 'Its host may still record the outcome of its work. If it does not, run "lockkeeper settle"'
  // Suggest no command for such a name, because `lock` would take it for an option.
  if (name.startsWith('-')) return 'The cooldown ends by itself'
  const steal = `${commandFor('lock --steal', name)} -- true`
  return `The cooldown ends by itself. If the earlier work has stopped and the next may begin, end it with (${steal}), which also evicts a new holder. If this is the name of a schedule with a period, that runs its job again at once`
}

/** Returns why a claim must wait, as a phrase to follow the name. Undefined if the name is free. */
export function blockingReason(state: NameInfo): string | undefined {
  const reason = unavailability(state)
  if (reason !== undefined) return `is ${reason}`
  const { holders, holderCount, waiterCount } = state
  const [holder] = holders
  if (holder === undefined) return undefined
  const others = holderCount > 1 ? ` and ${holderCount - 1} more` : ''
  const queue = waiterCount === 0 ? '' : ` (${waiterCount} waiting)`
  return `has been held by ${ownerText(holder)}${others} for ${formatDuration(holder.elapsedMs)}${queue}`
}

export function unknownText(key: string, description?: string): string {
  const settle = commandFor('settle', key, '--done')
  return `${unknownOutcome(key, description)} Find out whether its work took effect, and run (${settle}), or the same with --not-done.`
}

export function unknownOutcome(key: string, description?: string): string {
  return `The outcome of "${key}"${description === undefined ? '' : ` (${description})`} is unknown.`
}

function headingText(state: NameInfo): string {
  const { name, holderCount, waiterCount, memberCount, storedResult, storedResultLeftMs } = state
  const reason = unavailability(state)
  const counts = [
    formatCount(holderCount, 'holder'),
    formatCount(waiterCount, 'waiter'),
    formatCount(memberCount, 'member'),
  ]
  const lines = [`"${name}": ${counts.join(', ')}`]
  if (state.capacity !== undefined) lines.push(`Resized to ${formatCount(state.capacity, 'permit')}.`)
  if (reason !== undefined) lines.push(`Not granted: ${reason}.`)
  if (state.unknownKey !== undefined) lines.push(unknownText(state.unknownKey, state.description))
  else if (storedResult !== undefined)
    lines.push(
      `Done with token ${storedResult.token}; result stored for ${formatDuration(storedResultLeftMs)}: ${storedResult.data}`,
    )
  return lines.map(printable).join('\n')
}

function usageRows({
  grants,
  waitedMs,
  waitedMsMax,
  releases,
  heldMs,
  heldMsMax,
  gaveUp,
}: Usage): UsageRow[] {
  const rows: UsageRow[] = [
    { what: 'granted after', count: grants, sumMs: waitedMs, maxMs: waitedMsMax },
    { what: 'held for', count: releases, sumMs: heldMs, maxMs: heldMsMax },
    { what: 'gave up waiting', count: gaveUp },
  ]
  return rows.filter(({ count }) => count > 0)
}

function section<Row>(title: string, columns: readonly Column<Row>[], rows: readonly Row[]): string {
  return rows.length === 0 ? '' : `${title}\n${renderTable(columns, rows)}`
}

type Usage = NonNullable<NameInfo['usage']>

interface UsageRow {
  readonly what: string
  readonly count: number
  readonly sumMs?: number
  readonly maxMs?: number
}

const USAGE: readonly Column<UsageRow>[] = [
  { title: '', cell: ({ what }) => what },
  { title: 'TIMES', align: 'right', cell: ({ count }) => String(count) },
  {
    title: 'AVERAGE',
    align: 'right',
    cell: ({ sumMs, count }) => (sumMs === undefined ? '-' : formatDuration(sumMs / count)),
  },
  {
    title: 'LONGEST',
    align: 'right',
    cell: ({ maxMs }) => (maxMs === undefined ? '-' : formatDuration(maxMs)),
  },
]

const OWNER: Column<ClaimInfo> = { title: 'CLIENT', cell: ownerText }
const MODE: Column<ClaimInfo> = { title: 'MODE', cell: modeText }
const TOKEN: Column<ClaimInfo> = { title: 'TOKEN', align: 'right', cell: ({ token }) => String(token) }
const TTL_LEFT: Column<ClaimInfo> = {
  title: 'TTL LEFT',
  align: 'right',
  cell: ({ ttlLeftMs, neverExpires }) => (neverExpires ? 'no TTL' : formatDuration(ttlLeftMs)),
}
const DATA: Column<ClaimInfo> = { title: 'DATA', cell: ({ data }) => data }

function elapsed(title: string): Column<ClaimInfo> {
  return { title, align: 'right', cell: ({ elapsedMs }) => formatDuration(elapsedMs) }
}

export const HOLDERS: readonly Column<ClaimInfo>[] = [
  OWNER,
  MODE,
  TOKEN,
  elapsed('HELD FOR'),
  TTL_LEFT,
  { title: 'PERMITS', cell: ({ permitNumbers }) => permitNumbers.join(' ') },
  DATA,
]

export const MEMBERS: readonly Column<ClaimInfo>[] = [OWNER, TOKEN, elapsed('JOINED AGO'), TTL_LEFT, DATA]

interface NumberedClaim extends ClaimInfo {
  readonly position: number
}

export function numbered(claim: ClaimInfo, index: number): NumberedClaim {
  return { ...claim, position: index + 1 }
}

export const WAITERS: readonly Column<NumberedClaim>[] = [
  { title: '#', align: 'right', cell: ({ position }) => String(position) },
  OWNER,
  MODE,
  elapsed('WAITING FOR'),
  { title: 'PRIORITY', align: 'right', cell: ({ priority }) => String(priority) },
  { title: 'CLAIM', align: 'right', cell: ({ id }) => String(id) },
  TTL_LEFT,
  DATA,
]

export const INTERVENTIONS: readonly Column<InterventionInfo>[] = [
  { title: 'ACTION', cell: interventionText },
  { title: 'AGO', align: 'right', cell: ({ agoMs }) => formatDuration(agoMs) },
  { title: 'TOKEN', align: 'right', cell: ({ token }) => (token === 0 ? '-' : String(token)) },
  { title: 'SESSION', align: 'right', cell: ({ sessionId }) => String(sessionId) },
  { title: 'NOTE', cell: ({ note }) => note },
]
