/** Schedules and their runs, for the command line and the web page. */
import {
  RunOutcome,
  ScheduleCondition,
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

const CONDITIONS: Readonly<Record<number, Condition>> = {
  [ScheduleCondition.CLOCK_SET_BACK]: { text: 'overdue', tone: 'bad' },
  [ScheduleCondition.PAUSED]: { text: 'paused', tone: 'paused' },
  [ScheduleCondition.HANGING]: { text: 'hanging', tone: 'bad' },
  [ScheduleCondition.RUNNING]: { text: 'running', tone: 'busy' },
  [ScheduleCondition.OVERDUE]: { text: 'overdue', tone: 'bad' },
  [ScheduleCondition.FAILED]: { text: 'failed', tone: 'bad' },
  [ScheduleCondition.NO_HOST]: { text: 'no host', tone: 'warning' },
  [ScheduleCondition.DUE]: { text: 'due', tone: 'busy' },
  [ScheduleCondition.OK]: { text: 'ok', tone: 'good' },
}

export function conditionOfSchedule({ condition }: ScheduleState): Condition {
  return CONDITIONS[condition] ?? { text: 'unknown', tone: 'warning' }
}

/** True if the schedule would trigger an alert. A failure counts until a later run succeeds. */
export function isInTrouble({ overdue, failed }: ScheduleState): boolean {
  return overdue || failed
}

/** Sorts schedules by severity, keeping the order of equals. */
export function troubleFirst(schedules: readonly ScheduleState[]): ScheduleState[] {
  const rankOf = (schedule: ScheduleState): number => {
    if (isInTrouble(schedule)) return 0
    const isAmbiguous = schedule.times.some(({ problem }) => problem !== '')
    return isAmbiguous || ['warning', 'paused'].includes(conditionOfSchedule(schedule).tone) ? 1 : 2
  }
  return schedules.toSorted((a, b) => rankOf(a) - rankOf(b))
}

/** Returns the last run that began, which may still be in progress. */
export function lastRunOf(schedule: ScheduleState): ScheduleRun | undefined {
  return runsOf(schedule).find(({ outcome }) => outcome !== RunOutcome.SKIPPED)
}

/** Returns all runs, newest first. */
export function runsOf({ running, runs }: ScheduleState): readonly ScheduleRun[] {
  return running === undefined ? runs : [running, ...runs]
}

/** Returns the API message with its condition and outcomes as words. */
export function scheduleForJson(schedule: ScheduleState): object {
  const inWords = (run: ScheduleRun): object => ({ ...run, outcome: outcomeOf(run).text })
  const { runs, running } = schedule
  const condition = conditionOfSchedule(schedule).text
  return { ...schedule, condition, runs: runs.map(inWords), running: running && inWords(running) }
}

export function timesText({ times, atLeastMs }: ScheduleState): string {
  if (times.length > 0) return times.map(timeText).join('; ')
  return `own scheduler${atLeastMs > 0 ? `, ${formatDuration(atLeastMs)} apart` : ''}`
}

function timeText({ cron, timeZone, everyMs }: ScheduleTime): string {
  return cron === '' ? `every ${formatDuration(everyMs)}` : `${cron} (${timeZone})`
}

/** Returns a time such as `2027-01-09 03:00:00Z`, or `-` for 0. */
export function momentText(wallMs: number): string {
  return wallMs === 0 ? '-' : `${new Date(wallMs).toISOString().slice(0, 19).replace('T', ' ')}Z`
}

/** Returns `in 3m 20s` or `3m 20s ago` by the cluster's clock, or `-` for 0. */
export function distanceText(wallMs: number, { nowMs }: ScheduleState): string {
  if (wallMs === 0) return '-'
  return wallMs > nowMs ? `in ${formatDuration(wallMs - nowMs)}` : `${formatDuration(nowMs - wallMs)} ago`
}

function tookText({ outcome, startMs, endMs }: ScheduleRun, { nowMs }: ScheduleState): string {
  if (outcome === RunOutcome.UNSPECIFIED) return `${formatDuration(Math.max(0, nowMs - startMs))} so far`
  return startMs === 0 || endMs === 0 ? '-' : formatDuration(Math.max(0, endMs - startMs))
}

export function hostsText({ hosts, hostCount }: ScheduleState, max = hosts.length): string {
  const shown = hosts.slice(0, max)
  const more = hostCount > shown.length ? ` and ${hostCount - shown.length} more` : ''
  return hostCount === 0 ? 'none' : `${shown.join(', ')}${more}`
}

function ofLastRun(text: (run: ScheduleRun, schedule: ScheduleState) => string) {
  return (schedule: ScheduleState): string => {
    const run = lastRunOf(schedule)
    return run === undefined ? '-' : text(run, schedule)
  }
}

export const SCHEDULES: readonly Column<ScheduleState>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: (schedule) => conditionOfSchedule(schedule).text },
  { title: 'LAST RUN', cell: ofLastRun((run) => outcomeOf(run).text) },
  { title: 'WHEN', align: 'right', cell: ofLastRun((run, of) => distanceText(run.startMs, of)) },
  { title: 'WHERE', cell: ofLastRun(({ host }) => host || '-') },
  { title: 'TOOK', align: 'right', cell: ofLastRun(tookText) },
  { title: 'NEXT', align: 'right', cell: (schedule) => distanceText(schedule.nextMs, schedule) },
  { title: 'HOSTS', cell: (schedule) => hostsText(schedule, HOSTS_IN_A_ROW_MAX) },
]

export function runColumnsOf(schedule: ScheduleState): Column<ScheduleRun>[] {
  return [
    { title: 'DUE', cell: dueText },
    { title: 'OUTCOME', cell: (run) => outcomeOf(run).text },
    { title: 'BEGAN', cell: ({ startMs }) => momentText(startMs) },
    { title: 'TOOK', align: 'right', cell: (run) => tookText(run, schedule) },
    { title: 'HOST', cell: ({ host, user }) => (user === '' ? host || '-' : `${host} (${user})`) },
    { title: 'TOKEN', align: 'right', cell: ({ token }) => (token === 0 ? '-' : String(token)) },
    { title: 'MESSAGE', cell: runMessage },
  ]
}

/** Formats a due time with its milliseconds, if any, because `--due` needs the exact time. */
export function dueTimeText(dueMs: number): string {
  return new Date(dueMs).toISOString().replace('T', ' ').replace('.000', '')
}

function dueText({ manual, dueMs, firstDueMs }: ScheduleRun): string {
  if (manual) return dueMs === 0 ? 'on request' : `${dueTimeText(dueMs)}, on request`
  return firstDueMs === 0 ? momentText(dueMs) : `${momentText(firstDueMs)} to ${momentText(dueMs)}`
}

function runMessage({ message, exitCode }: ScheduleRun): string {
  return message || (exitCode ? `exit code ${exitCode}` : '')
}

export interface Trouble {
  readonly text: string
  /** A sentence that names the command to fix the trouble. */
  readonly remedy?: string
}

export function troublesOf(schedule: ScheduleState): Trouble[] {
  return [pauseOf(schedule), failureOf(schedule), delayOf(schedule), ...ambiguitiesOf(schedule)].filter(
    (trouble) => trouble !== undefined,
  )
}

function pauseOf({ name, paused, pausedBy, pauseNote }: ScheduleState): Trouble | undefined {
  if (!paused) return undefined
  const text = `It was paused${pausedBy && ` by ${pausedBy}`}${pauseNote && `: ${pauseNote}`}.`
  return { text, remedy: `End that with (${commandFor('resume', name)}).` }
}

function failureOf({ name, runs, failed }: ScheduleState): Trouble | undefined {
  if (!failed) return undefined
  const last = runs.find(({ outcome }) => outcome !== RunOutcome.SKIPPED)
  const result = last?.outcome === RunOutcome.INTERRUPTED ? 'was interrupted' : 'has failed'
  const text = `Its last run ${result}${last && runMessage(last) ? `: ${runMessage(last)}` : ''}.`
  return last?.dueMs
    ? { text, remedy: `To run that time again, use (${repeatCommand(name, last.dueMs)}).` }
    : { text }
}

/** The command names the time, so that it repeats this run even if a later one has ended meanwhile. */
function repeatCommand(name: string, dueMs: number): string {
  return commandFor('schedules run', name, `--due ${new Date(dueMs).toISOString()}`)
}

function delayOf(schedule: ScheduleState): Trouble | undefined {
  const { condition, running, runs, obstacle, pendingMs } = schedule
  if (condition === ScheduleCondition.HANGING)
    return { text: `Its run on ${running!.host} takes unusually long, and no other begins until it ends.` }
  const since =
    pendingMs > 0 ? `A run became due ${distanceText(pendingMs, schedule)}, and waits` : 'It waits'
  if (obstacle !== '') return { text: `${since}: ${obstacle}.` }
  if (condition !== ScheduleCondition.OVERDUE) return undefined
  const skipped = runs[0]?.outcome === RunOutcome.SKIPPED ? ` It was skipped: ${runs[0].message}.` : ''
  return { text: `No run has begun since one was due.${skipped}` }
}

function ambiguitiesOf({ times }: ScheduleState): Trouble[] {
  return times
    .filter(({ problem }) => problem !== '')
    .map(({ cron, problem }) => ({
      text: `Its expression '${cron}' runs on the days that match either day field. It ${problem}.`,
    }))
}

function troubleLines(schedule: ScheduleState): string[] {
  return troublesOf(schedule).flatMap(({ text, remedy }) => (remedy === undefined ? text : [text, remedy]))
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
  const table = runs.length === 0 ? [] : ['', 'RUNS, newest first', renderTable(runColumnsOf(schedule), runs)]
  return [...scheduleLines(schedule), ...table].join('\n')
}

export function schedulesText(schedules: readonly ScheduleState[]): string {
  if (schedules.length === 0) return 'There are no schedules.'
  const notes = schedules
    .filter(({ times }) => times.some(({ problem }) => problem !== ''))
    .map(
      ({ name }) =>
        `"${name}" restricts both day fields, and may run on more days than you expect: see (${commandFor('schedules', name)}).`,
    )
  return [renderTable(SCHEDULES, troubleFirst(schedules)), ...notes.map(printable)].join('\n')
}
