/** Schedules and their runs, for the command line and the web page. */
import {
  RunOutcome,
  type ScheduleRun,
  type ScheduleState,
  type ScheduleTime,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { formatDuration } from './durations.js'
import type { Condition } from './kinds.js'
import { commandFor } from './shell-word.js'
import { type Column, printable, renderTable } from './table.js'

const HOSTS_IN_A_ROW_MAX = 2

const OUTCOMES: Readonly<Record<number, Condition>> = {
  [RunOutcome.UNSPECIFIED]: { text: 'running', tone: 'busy' },
  [RunOutcome.SUCCEEDED]: { text: 'succeeded', tone: 'good' },
  [RunOutcome.FAILED]: { text: 'failed', tone: 'bad' },
  [RunOutcome.INTERRUPTED]: { text: 'interrupted', tone: 'bad' },
  [RunOutcome.SKIPPED]: { text: 'skipped', tone: 'quiet' },
}

export function outcomeOf({ outcome }: ScheduleRun): Condition {
  return OUTCOMES[outcome] ?? { text: 'unknown', tone: 'warning' }
}

/** What matters most about a schedule now. */
export function conditionOfSchedule(schedule: ScheduleState): Condition {
  const { overdue, failed, paused, running, pendingMs, times, hostCount } = schedule
  if (overdue) return { text: 'overdue', tone: 'bad' }
  if (paused) return { text: 'paused', tone: 'paused' }
  if (running !== undefined) return { text: 'running', tone: 'busy' }
  if (failed) return { text: 'failed', tone: 'bad' }
  // Hosts with their own scheduler are not connected between their runs.
  if (times.length > 0 && hostCount === 0) return { text: 'no host', tone: 'warning' }
  return pendingMs > 0 ? { text: 'due', tone: 'busy' } : { text: 'ok', tone: 'good' }
}

/** Schedules that are equally well keep their order. */
export function troubleFirst(schedules: readonly ScheduleState[]): ScheduleState[] {
  const rankOf = (schedule: ScheduleState): number => {
    if (schedule.overdue || schedule.failed) return 0
    return ['warning', 'paused'].includes(conditionOfSchedule(schedule).tone) ? 1 : 2
  }
  return schedules.toSorted((a, b) => rankOf(a) - rankOf(b))
}

/** The newest comes first. */
export function runsOf({ running, runs }: ScheduleState): readonly ScheduleRun[] {
  return running === undefined ? runs : [running, ...runs]
}

/** The message of the contract, with its outcomes as words. */
export function scheduleForJson(schedule: ScheduleState): object {
  const inWords = (run: ScheduleRun): object => ({ ...run, outcome: outcomeOf(run).text })
  const { runs, running } = schedule
  return { ...schedule, runs: runs.map(inWords), running: running && inWords(running) }
}

export function timesText({ times, atLeastMs }: ScheduleState): string {
  if (times.length > 0) return times.map(timeText).join('; ')
  return `own scheduler${atLeastMs > 0 ? `, ${formatDuration(atLeastMs)} apart` : ''}`
}

function timeText({ cron, timeZone, everyMs }: ScheduleTime): string {
  return cron === '' ? `every ${formatDuration(everyMs)}` : `${cron} (${timeZone})`
}

/** `2027-01-09 03:00:00Z`, or `-` for 0. */
export function momentText(wallMs: number): string {
  return wallMs === 0 ? '-' : `${new Date(wallMs).toISOString().slice(0, 19).replace('T', ' ')}Z`
}

/** `in 3m 20s` or `3m 20s ago`, by the clock of the cluster; `-` for 0. */
export function distanceText(wallMs: number, { nowMs }: ScheduleState): string {
  if (wallMs === 0) return '-'
  return wallMs > nowMs ? `in ${formatDuration(wallMs - nowMs)}` : `${formatDuration(nowMs - wallMs)} ago`
}

function tookText({ startMs, endMs }: ScheduleRun): string {
  return startMs === 0 || endMs === 0 ? '-' : formatDuration(Math.max(0, endMs - startMs))
}

export function hostsText({ hosts, hostCount }: ScheduleState, max = hosts.length): string {
  const shown = hosts.slice(0, max)
  const more = hostCount > shown.length ? ` and ${hostCount - shown.length} more` : ''
  return hostCount === 0 ? 'none' : `${shown.join(', ')}${more}`
}

function ofLastRun(text: (run: ScheduleRun, schedule: ScheduleState) => string) {
  return (schedule: ScheduleState): string => (schedule.runs[0] ? text(schedule.runs[0], schedule) : '-')
}

export const SCHEDULES: readonly Column<ScheduleState>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: (schedule) => conditionOfSchedule(schedule).text },
  { title: 'LAST RUN', cell: ofLastRun((run) => outcomeOf(run).text) },
  { title: 'WHEN', align: 'right', cell: ofLastRun((run, of) => distanceText(run.startMs || run.endMs, of)) },
  { title: 'WHERE', cell: ofLastRun(({ host }) => host || '-') },
  { title: 'TOOK', align: 'right', cell: ofLastRun(tookText) },
  { title: 'NEXT', align: 'right', cell: (schedule) => distanceText(schedule.nextMs, schedule) },
  { title: 'HOSTS', cell: (schedule) => hostsText(schedule, HOSTS_IN_A_ROW_MAX) },
]

export const RUNS: readonly Column<ScheduleRun>[] = [
  { title: 'DUE', cell: dueText },
  { title: 'OUTCOME', cell: (run) => outcomeOf(run).text },
  { title: 'BEGAN', cell: ({ startMs }) => momentText(startMs) },
  { title: 'TOOK', align: 'right', cell: tookText },
  { title: 'HOST', cell: ({ host, user }) => (user === '' ? host || '-' : `${host} (${user})`) },
  { title: 'TOKEN', align: 'right', cell: ({ token }) => (token === 0 ? '-' : String(token)) },
  { title: 'MESSAGE', cell: runMessage },
]

function dueText({ manual, dueMs, firstDueMs }: ScheduleRun): string {
  if (manual) return 'on request'
  return firstDueMs === 0 ? momentText(dueMs) : `${momentText(firstDueMs)} to ${momentText(dueMs)}`
}

function runMessage({ message, exitCode }: ScheduleRun): string {
  return message || (exitCode ? `exit code ${exitCode}` : '')
}

/** Sentences on what needs attention, with what to do. There are none if all is well. */
export function troubleLines(schedule: ScheduleState): string[] {
  const { name, runs, failed, overdue, paused, obstacle, pendingMs } = schedule
  const last = runs.find(({ outcome }) => outcome !== RunOutcome.SKIPPED)
  const result = last?.outcome === RunOutcome.INTERRUPTED ? 'was interrupted' : 'has failed'
  const since =
    pendingMs > 0 ? `A run became due ${distanceText(pendingMs, schedule)}, and waits` : 'It waits'
  const skipped = runs[0]?.outcome === RunOutcome.SKIPPED ? ` It was skipped: ${runs[0].message}.` : ''
  return [
    failed && `Its last run ${result}${last && runMessage(last) ? `: ${runMessage(last)}` : ''}.`,
    obstacle !== '' && `${since}: ${obstacle}.`,
    overdue && obstacle === '' && `No run has begun since one was due.${skipped}`,
    paused && obstacle === '' && `It is paused; end that with (${commandFor('resume', name)}).`,
  ].filter((line) => typeof line === 'string')
}

/** Returns the lines that describe a schedule, without its runs. */
export function scheduleLines(schedule: ScheduleState): string[] {
  const { name, running, nextMs, lastSuccessMs, times } = schedule
  const when = (wallMs: number): string => `${momentText(wallMs)}, ${distanceText(wallMs, schedule)}`
  return [
    `"${name}" is a schedule: ${timesText(schedule)}. Its state is "${conditionOfSchedule(schedule).text}".`,
    ...troubleLines(schedule),
    running && `A run began on ${running.host} ${distanceText(running.startMs, schedule)}.`,
    nextMs > 0 && `Next time: ${when(nextMs)}.`,
    `Last success: ${lastSuccessMs === 0 ? 'none' : when(lastSuccessMs)}.`,
    times.length > 0 && `Hosts: ${hostsText(schedule)}.`,
  ]
    .filter((line) => typeof line === 'string')
    .map(printable)
}

export function scheduleText(schedule: ScheduleState): string {
  const runs = runsOf(schedule)
  const table = runs.length === 0 ? [] : ['', 'RUNS, newest first', renderTable(RUNS, runs)]
  return [...scheduleLines(schedule), ...table].join('\n')
}

export function schedulesText(schedules: readonly ScheduleState[]): string {
  return schedules.length === 0 ? 'There are no schedules.' : renderTable(SCHEDULES, troubleFirst(schedules))
}
