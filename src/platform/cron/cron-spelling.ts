/**
 * Handles the cron dialects of other schedulers. Unambiguous spellings are rewritten. Ambiguous ones are
 * refused, so that no job runs at the wrong time.
 */
import { InputError } from '../input/input-error.js'
import { WEEKDAY_NAMES } from './cron-fields.js'
import { isRestricted } from './cron-pattern.js'
import { isTimeZone } from './time-zones.js'

const NICKNAMES: ReadonlyMap<string, string> = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
])
/** Matches a numeric weekday, but not a step or the 2 in `FRI#2`. */
const WEEKDAY_NUMBER = /(?<![#/\d])\d+/g
/** A step after a single value, as in `0/5`. */
const OPEN_STEP = /(?<=^|,)(\d+|[a-z]{3})\/(0*[1-9]\d*)(?=,|$)/gi
/** These look like ambiguous abbreviations, but are proper IANA zones. */
const PLAIN_ZONES = /^(UTC|UCT|GMT|[CEMW]ET|HST|PRC|RO[CK])$/i
/** The place to suggest for each ambiguous abbreviation. */
const PLACES: readonly (readonly [RegExp, string])[] = [
  [/^E[SD]T$/i, 'America/New_York'],
  [/^C[SD]T$/i, 'America/Chicago'],
  [/^M[SD]T$/i, 'America/Denver'],
  [/^P[SD]T$/i, 'America/Los_Angeles'],
  [/^BST$/i, 'Europe/London'],
  [/^CEST$/i, 'Europe/Berlin'],
  [/^IST$/i, 'Asia/Kolkata'],
  [/^JST$/i, 'Asia/Tokyo'],
  [/^AE[SD]?T$/i, 'Australia/Sydney'],
]

export function fieldsOf(expression: string): string[] {
  return (NICKNAMES.get(expression.trim().toLowerCase()) ?? expression).trim().split(/\s+/)
}

/**
 * Rewrites an expression in the grammar of `CronPattern`, which nodes of every release can read. If it
 * already conforms, only its spaces change.
 * @throws InputError that suggests a spelling. Its message continues the caller's "cron '…'".
 */
export function ownSpellingOf(written: string): string {
  if (NICKNAMES.has(written.trim().toLowerCase())) return written.trim()
  const fields = fieldsOf(written)
  const problem = problemOfForm(fields) ?? problemOfQuestionMark(fields) ?? problemOfYear(fields)
  if (problem !== undefined) throw new InputError(problem)
  return withClosedSteps(fields.slice(0, 6)).join(' ')
}

/**
 * Returns a problem if schedulers disagree on how this expression's two day fields combine. Lockkeeper runs
 * when either field matches. Spring requires both, and so does Vixie cron if one begins with `*`.
 */
export function problemOfDayFields(expression: string): string | undefined {
  const fields = fieldsOf(expression)
  const [day, month, weekday] = fields.slice(-3) as [string, string, string]
  if (weekday.startsWith('+') || !isRestricted(day) || !isRestricted(weekday)) return undefined
  if (fields.length === 5 && !/^[*?]/.test(day) && !/^[*?]/.test(weekday)) return undefined
  const spelled = (...days: string[]): string => `'${[...fields.slice(0, -3), ...days].join(' ')}'`
  const either = `${spelled(day, month, '*')} and ${spelled('*', month, weekday)}`
  return `restricts both day fields, which schedulers combine differently; give ${spelled(day, month, `+${weekday}`)} for the days that match both, or the two expressions ${either} for the days that match either`
}

export function assertTimeZone(timeZone: string): void {
  const problem = problemOfZone(timeZone)
  if (problem !== undefined) throw new InputError(`the time zone '${timeZone}' ${problem}`)
}

function problemOfZone(timeZone: string): string | undefined {
  const anyPlace = "give your place in the form Continent/City, such as 'Europe/Berlin'"
  if (/^([a-z]{3}|[a-z]{2}[sd]t)$/i.test(timeZone) && !PLAIN_ZONES.test(timeZone)) {
    const place = PLACES.find(([abbreviation]) => abbreviation.test(timeZone))?.[1]
    const remedy = place === undefined ? anyPlace : `give a place, such as '${place}'`
    return `is an abbreviation, which may stand for another place or ignore summer time; ${remedy}`
  }
  if (isTimeZone(timeZone)) return undefined
  const [, sign, hours, minutes = '00'] = /^(?:GMT|UTC?)?([+-])(\d\d?)(?::?(\d\d))?$/i.exec(timeZone) ?? []
  const offset = `${sign}${hours?.padStart(2, '0')}:${minutes}`
  return isTimeZone(offset)
    ? `is not known; give '${offset}' for that offset, or a place if it has summer time`
    : `is not known; ${anyPlace}`
}

function problemOfForm([first = '', ...rest]: readonly string[]): string | undefined {
  const zone = /^(?:CRON_)?TZ=(.*)/.exec(first)?.[1]
  if (zone !== undefined)
    return `begins with a time zone; give '${rest.join(' ')}' as the expression, and '${zone}' as the time zone`
  if (first === '@every') return `is a period; give every '${rest.join('')}' in place of cron`
  if (first.startsWith('@'))
    return `names no time of day; give five fields, or one of ${[...NICKNAMES.keys()].join(', ')}`
  // A seventh field with letters is the command of a crontab line, not a year.
  if (rest.length >= 4 && rest.length <= 6 && !/[a-z]/i.test(rest[5] ?? '')) return undefined
  return "does not have five fields, or six with the second first; give for example '0 2 * * *'"
}

function problemOfQuestionMark(fields: readonly string[]): string | undefined {
  if (fields.length > 6 || !fields.some((field) => field.includes('?'))) return undefined
  const [day, weekday] = [fields.length - 3, fields.length - 1]
  if (fields.some((field, k) => field.includes('?') && k !== day && k !== weekday)) {
    // This may be an EventBridge expression, which has no seconds and ends with a year. If so, drop the year.
    const meant = fields.length === 6 && fields[weekday] === '*' ? fields.slice(0, 5) : fields
    const spelling = withNames(meant, 1).replaceAll('?', '*')
    return `has a ? outside the fields of the day. Six fields begin with the second, and there is no year; give '${spelling}'`
  }
  return problemOfWeekdayNumber(fields, 'a ? next to')
}

/** Checks an expression with seven fields, whose last is the year, as in Quartz. */
function problemOfYear(fields: readonly string[]): string | undefined {
  if (fields.length < 7) return undefined
  const others = fields.slice(0, 6)
  const problem = problemOfQuestionMark(others) ?? problemOfWeekdayNumber(others, 'seven fields and')
  if (problem !== undefined || fields[6] === '*') return problem
  return `names a year, but a schedule runs until it is retired; give '${others.join(' ')}'`
}

function problemOfWeekdayNumber(fields: readonly string[], sign: string): string | undefined {
  if (isEveryDay(fields.at(-1)!) || fields.at(-1)!.search(WEEKDAY_NUMBER) < 0) return undefined
  return `has ${sign} a numeric weekday, which schedulers number differently; give '${withNames(fields, 1)}' if it is from Quartz, or '${withNames(fields, 0)}' if it is from Spring`
}

/**
 * Replaces numeric weekdays by names.
 * @param sunday the number that stands for Sunday
 */
function withNames(fields: readonly string[], sunday: number): string {
  const weekday = fields
    .at(-1)!
    // Write 0-6 instead, because 0-7 would become SUN-SUN.
    .replace(/\b0-7\b/, '0-6')
    .replace(WEEKDAY_NUMBER, (number) => WEEKDAY_NAMES[(Number(number) + 7 - sunday) % 7]!)
  return [...fields.slice(0, -1), weekday].join(' ')
}

/**
 * Rewrites steps without a range: `5/15` (Spring, Quartz) becomes `5-59/15`. Such steps are refused in the
 * two day fields, where a range would change how those combine.
 */
function withClosedSteps(fields: readonly string[]): string[] {
  const closed = (text: string, last: number | string): string => text.replace(OPEN_STEP, `$1-${last}/$2`)
  const [day, month, weekday] = fields
    .slice(-3)
    .map((text, k) => (k !== 1 && isEveryDay(text) ? '*' : text)) as [string, string, string]
  const time = fields.slice(0, -3).map((text, k) => closed(text, k === fields.length - 4 ? 23 : 59))
  const days = [closed(day, 31), closed(month, 12), closed(weekday, 'SAT')]
  if (days[0] === day && days[2] === weekday) return [...time, ...days]
  // Six fields suggest Spring, which requires both day fields to match, so the suggestion gets a `+`.
  if (fields.length === 6 && isRestricted(day) && isRestricted(weekday))
    days[2] = days[2]!.replace(/^\+?/, '+')
  throw new InputError(`has a step without a range in a day field; give '${[...time, ...days].join(' ')}'`)
}

/** True for `1/1` and `0/1`, which Quartz generators write for "every day". */
function isEveryDay(dayField: string): boolean {
  return /^[01]\/1$/.test(dayField)
}
