/** Other schedulers read some expressions and time zones differently than we would. Those are refused, so that no job runs at the wrong time. */
import { InputError } from '../input/input-error.js'

const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT']
/** A number that is not a step or a count, as the 2 of `FRI#2` is. */
const WEEKDAY_NUMBER = /(?<![#/\d])\d+/g
/** These look like abbreviations, but are zones of the IANA database that have one meaning, and follow the summer time of their region. */
const PLAIN_ZONES = /^(UTC|UCT|GMT|[CEMW]ET|HST|PRC|RO[CK])$/i
/** A place that people often mean by each abbreviation. */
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

/** @throws InputError with the spelling to use */
export function assertUnambiguous(expression: string, timeZone: string): void {
  const problem = problemOfFields(expression.trim().split(/\s+/))
  if (problem !== undefined) throw new InputError(`cron '${expression}' ${problem}`)
  if (!/^([a-z]{3}|[a-z]{2}[sd]t)$/i.test(timeZone) || PLAIN_ZONES.test(timeZone)) return
  const place = PLACES.find(([abbreviation]) => abbreviation.test(timeZone))?.[1]
  const remedy =
    place === undefined ? 'give your place in the form Continent/City' : `give a place, such as '${place}'`
  throw new InputError(
    `the time zone '${timeZone}' is an abbreviation, which may stand for another place or ignore summer time; ${remedy}`,
  )
}

function problemOfFields(fields: readonly string[]): string | undefined {
  if (fields.length > 6 || !fields.some((field) => field.includes('?'))) return undefined
  const [day, weekday] = [fields.length - 3, fields.length - 1]
  if (fields.some((field, k) => field.includes('?') && k !== day && k !== weekday)) {
    // EventBridge has no seconds, and ends with the year.
    const meant = fields.length === 6 && fields[weekday] === '*' ? fields.slice(0, 5) : fields
    const spelling = withNames(meant, 1).replaceAll('?', '*')
    return `has a ? outside the fields of the day. Six fields begin with the second, and there is no year; give '${spelling}'`
  }
  if (fields[weekday]!.search(WEEKDAY_NUMBER) < 0) return undefined
  return `has a ? next to a numeric weekday, which schedulers number differently; give '${withNames(fields, 1)}' if it is from Quartz, or '${withNames(fields, 0)}' if it is from Spring`
}

/** @param sunday the number that Sunday has in the last field */
function withNames(fields: readonly string[], sunday: number): string {
  const weekday = fields
    .at(-1)!
    .replace(WEEKDAY_NUMBER, (number) => WEEKDAYS[(Number(number) + 7 - sunday) % 7]!)
  return [...fields.slice(0, -1), weekday].join(' ')
}
