/**
 * Parses variable lines and job lines as crontab(5) defines them. Lines are passed without leading white
 * space.
 */
import { HOUR, MINUTE, readValues } from '../../platform/cron/cron-fields.js'
import { fieldsOf } from '../../platform/cron/cron-spelling.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { InputError } from '../../platform/input/input-error.js'

const VARIABLE = /^(?:"([^"=]+)"|'([^'=]+)'|([^\s="']+))[ \t]*=[ \t]*(.*?)[ \t]*$/s
const TIMES_AND_COMMAND = /^(@\S*|[\d*]\S*(?:\s+\S+){4})(?:\s+|$)(.*)/s
/** Matches a backslash with the character after it, or a % that no backslash precedes. */
const ESCAPE_OR_PERCENT = /\\.|%/gs

export interface JobLine {
  /** The time fields, rewritten so that the cluster interprets them as cron does. */
  readonly cron: string
  readonly command: string
  readonly input: string
}

/** Returns undefined if the line is not an assignment. The value is not expanded. @throws InputError */
export function readVariable(line: string): [name: string, value: string] | undefined {
  const [, double, single, plain, value] = VARIABLE.exec(line) ?? []
  if (value === undefined) return undefined
  const name = (double ?? single ?? plain)!
  if (!/^["']/.test(value)) return [name, value]
  if (value.indexOf(value[0]!, 1) === value.length - 1) return [name, value.slice(1, -1)]
  throw new InputError(`the value of ${name} begins with a quote; end the line with the matching one`)
}

/** @throws InputError */
export function readJobLine(line: string): JobLine {
  const [, times, rest = ''] = TIMES_AND_COMMAND.exec(line) ?? []
  if (times === undefined)
    throw new InputError(
      'this is not a job, a variable or a comment; write five time fields and a command, or NAME=value',
    )
  if (times.toLowerCase() === '@reboot')
    throw new InputError(
      '@reboot concerns one host, and is not a time; leave this line in the crontab of cron',
    )
  if (times.toLowerCase() === '@every')
    throw new InputError(
      'a crontab has no periods; write five time fields, or run it with "lockkeeper schedule NAME --every DURATION"',
    )
  const cron = spellingOf(times)
  const [command = '', ...inputLines] = rest.replace(ESCAPE_OR_PERCENT, unescaped).split('\n')
  if (command.trim() === '')
    throw new InputError('the command is missing; write it after the five time fields')
  if (/^[*?]/.test(command))
    throw new InputError('there is a sixth time field; a crontab has five, which begin with the minute')
  const input = inputLines.join('\n')
  return { cron, command, input: input === '' || input.endsWith('\n') ? input : `${input}\n` }
}

function unescaped(text: string): string {
  return { '%': '\n', '\\%': '%' }[text] ?? text
}

/**
 * Rewrites the time fields so that the cluster reads them as cron does. To cron, any field that starts with
 * `*` is a wildcard.
 */
function spellingOf(times: string): string {
  const fields = fieldsOf(CronTimes.of(times, 'UTC').expression)
  let [minute, hour, day, month, weekday] = fields as [string, string, string, string, string]
  // When daylight saving time changes, cron runs a job only once if neither minute nor hour is a wildcard.
  // The cluster does the same for lists, so expand steps into lists.
  if (!minute.startsWith('*') && !hour.startsWith('*')) {
    if (/[*/]/.test(minute)) minute = readValues(MINUTE, minute).join(',')
    if (/[*/]/.test(hour)) hour = readValues(HOUR, hour).join(',')
  }
  // If either day field is a wildcard, cron requires both to match. The prefix `+` makes the cluster do the
  // same.
  const days = [day, weekday]
  if (!days.includes('*') && days.some((field) => field.startsWith('*')))
    weekday = weekday.replace(/^\+?/, '+')
  return [minute, hour, day, month, weekday].join(' ')
}
