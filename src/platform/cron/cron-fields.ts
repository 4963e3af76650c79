/**
 * Reads the fields of a cron expression. Stored expressions must stay readable, so this grammar may grow but
 * never shrink.
 */
import { InputError } from '../input/input-error.js'

interface CronField {
  readonly title: string
  readonly min: number
  readonly max: number
  /** Names for the values, in order from `min`. */
  readonly names?: readonly string[]
}

export const WEEKDAY_NAMES = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'] as const
const MONTH_NAMES = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC']

export const SECOND: CronField = { title: 'second', min: 0, max: 59 }
export const MINUTE: CronField = { title: 'minute', min: 0, max: 59 }
export const HOUR: CronField = { title: 'hour', min: 0, max: 23 }
const DAY: CronField = { title: 'day of the month', min: 1, max: 31 }
export const MONTH: CronField = { title: 'month', min: 1, max: 12, names: MONTH_NAMES }
/** Sunday is both 0 and 7. */
const WEEKDAY: CronField = { title: 'weekday', min: 0, max: 7, names: WEEKDAY_NAMES }

/** Stands for the last day or the last week of the month. */
export const LAST = 0
const EVERY_WEEK = [1, 2, 3, 4, 5]

export interface DaysOfMonth {
  readonly days: ReadonlySet<number>
  /** The days written with `W`: `15W` is the weekday nearest to the 15th, within the same month. */
  readonly nearestWeekdays: ReadonlySet<number>
}

/** Returns the values of a list such as `0,20-40/5`, in ascending order. */
export function readValues(field: CronField, text: string): number[] {
  const values = new Set(text.split(',').flatMap((item) => readItem(field, item)))
  return [...values].sort((a, b) => a - b)
}

export function readDaysOfMonth(text: string): DaysOfMonth {
  const [days, nearestWeekdays] = [new Set<number>(), new Set<number>()]
  for (const item of text.split(',')) {
    if (item === 'L') days.add(LAST)
    else if (item === 'LW') nearestWeekdays.add(LAST)
    else if (/^\d+W$/.test(item)) nearestWeekdays.add(readValue(DAY, item.slice(0, -1)))
    else if (item.startsWith('L'))
      throw new InputError(
        `has '${item}' in the ${DAY.title}; give L for the last day, or LW for the last weekday`,
      )
    else for (const day of readItem(DAY, item)) days.add(day)
  }
  return { days, nearestWeekdays }
}

/**
 * Returns the weeks of the month in which each weekday matches, with Sunday first. `FRI#2` is the second
 * Friday, and `FRIL` the last.
 */
export function readWeekdays(text: string): ReadonlySet<number>[] {
  const weeksByDay = WEEKDAY_NAMES.map(() => new Set<number>())
  for (const item of text.split(',')) {
    const [, days = item, week] = /^([^#]+)(?:#|(?=L))(L|\d+)$/.exec(item) ?? []
    const weeks = week === undefined ? EVERY_WEEK : [week === 'L' ? LAST : readWeek(week)]
    for (const day of readItem(WEEKDAY, days)) for (const each of weeks) weeksByDay[day % 7]!.add(each)
  }
  return weeksByDay
}

function readWeek(text: string): number {
  if (EVERY_WEEK.includes(Number(text))) return Number(text)
  throw new InputError(`has the week #${text}; give #1 to #5, or L for the last one`)
}

/** Expands one list item: a value, `*` or a range. `*` and ranges may have a step. */
function readItem(field: CronField, item: string): number[] {
  if (/^\w+$/.test(item)) return [readValue(field, item)]
  const parts = /^(?:\*|(\w+)-(\w+))(?:\/(\d+))?$/.exec(item)
  if (parts === null) throw unreadable(field, item)
  const [, from, to, stepText = '1'] = parts
  const count = field === WEEKDAY ? 7 : field.max - field.min + 1
  const step = Number(stepText)
  if (step < 1 || step > count)
    throw new InputError(
      `has the step ${stepText} in the ${field.title}; give 1 to ${count}, or use a period`,
    )
  const [first, last] = from === undefined ? [field.min, field.min + count - 1] : readRange(field, from, to!)
  if (first <= last) return stepsBetween(first, last, step)
  const wrapped = stepsBetween(first, last + count, step).map((value) => (value - field.min) % count)
  const list = wrapped.map((index) => field.names?.[index] ?? field.min + index).join(',')
  const spelling = step === 1 ? splitRange(field, from!, to!) : list
  throw new InputError(`has the range ${item}, which ends before it begins; give '${spelling}'`)
}

function stepsBetween(first: number, last: number, step: number): number[] {
  return Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, k) => first + k * step)
}

function readRange(field: CronField, from: string, to: string): [first: number, last: number] {
  const endsOnSunday = field === WEEKDAY && to === 'SUN' && from !== 'SUN'
  return [readValue(field, from), endsOnSunday ? 7 : readValue(field, to)]
}

/** Rewrites a wrapping range as two ranges: `22-2` becomes `22-23,0-2`. */
function splitRange(field: CronField, from: string, to: string): string {
  if (field === WEEKDAY && from === '7') return `SUN-${to}`
  const [lowest, highest] = field.names ? [field.names[0], field.names.at(-1)] : [field.min, field.max]
  return `${from}-${highest},${lowest}-${to}`
}

function readValue(field: CronField, text: string): number {
  const index = field.names?.indexOf(text) ?? -1
  const value = index >= 0 ? field.min + index : /^\d+$/.test(text) ? Number(text) : Number.NaN
  if (value >= field.min && value <= field.max) return value
  throw unreadable(field, text)
}

function unreadable({ title, min, max, names }: CronField, text: string): InputError {
  const values = `${min} to ${max}${names ? ` or ${names[0]} to ${names.at(-1)}` : ''}`
  return new InputError(
    `has '${text}' in the ${title}; give *, a value from ${values}, a range, a step such as */2, or a list of those`,
  )
}
