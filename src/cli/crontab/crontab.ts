/** Reads a user's crontab, in which a comment names each job. */
import { readFileSync } from 'node:fs'
import { assertTimeZone } from '../../platform/cron/cron-spelling.js'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { messageOf } from '../../platform/error-message.js'
import { InputError } from '../../platform/input/input-error.js'
import { decodeText } from '../../platform/input/text.js'
import { CliError, EXIT } from '../exit-codes.js'
import { isJobComment, type JobComment, readJobComment } from './job-comment.js'
import { type JobLine, readJobLine, readVariable } from './lines.js'

export interface CrontabJob extends JobComment, JobLine {
  /** The job's line number, from 1. */
  readonly line: number
  readonly timeZone: string
  /** The variables that are set above the job's line. */
  readonly variables: Readonly<Record<string, string>>
}

export interface Crontab {
  readonly jobs: readonly CrontabJob[]
  /** Warnings that do not prevent the jobs from running. Each begins with its line number. */
  readonly notices: readonly string[]
}

/** @throws CliError that lists everything that is wrong with the file */
export function loadCrontab(file: string): Crontab {
  const reader = new CrontabReader(textOf(file))
  if (reader.problems.length > 0)
    throw new CliError(
      EXIT.usage,
      [`${file} is invalid, so nothing was started:`, ...reader.problems].join('\n  '),
    )
  if (reader.jobs.length === 0) throw new CliError(EXIT.usage, `${file} has no job, so nothing was started`)
  return reader
}

function textOf(file: string): string {
  try {
    return decodeText(readFileSync(file), file)
  } catch (error) {
    if (error instanceof InputError) throw new CliError(EXIT.usage, error.message)
    throw new CliError(EXIT.noInput, `cannot read ${file}: ${messageOf(error)}`)
  }
}

/** Parses a crontab. It continues after errors, and reports each error once. */
class CrontabReader implements Crontab {
  readonly jobs: CrontabJob[] = []
  readonly notices: string[] = []
  readonly problems: string[] = []
  readonly #variables = new Map<string, string>()
  readonly #lineOfName = new Map<string, number>()
  #line = 0
  /**
   * The time zone for the next job: '' if none is set, and undefined after a time zone error, which is
   * reported only once.
   */
  #timeZone: string | undefined = ''
  /** The job comment that still awaits its job line. `comment` is undefined if the comment was invalid. */
  #pending: { readonly line: number; readonly comment: JobComment | undefined } | undefined

  constructor(text: string) {
    for (const line of text.split('\n')) {
      this.#line++
      this.#read(line.trimStart())
    }
    this.#dropPending()
  }

  #read(line: string): void {
    if (isJobComment(line)) {
      this.#dropPending()
      this.#pending = { line: this.#line, comment: this.#attempt(() => readJobComment(line)) }
    } else if (line !== '' && !line.startsWith('#'))
      this.#attempt(() => {
        const variable = readVariable(line)
        if (variable === undefined) this.#addJob(line)
        else this.#set(...variable)
      })
  }

  #set(name: string, value: string): void {
    if (name === 'MAILTO' && !this.#variables.has(name))
      this.notices.push(
        `line ${this.#line}: MAILTO has no effect. Output goes to that of this process, and the cluster records each failure`,
      )
    this.#variables.set(name, value)
    if (name !== 'CRON_TZ') return
    this.#timeZone = undefined
    assertTimeZone(value)
    this.#timeZone = value
  }

  #addJob(text: string): void {
    const pending = this.#pending
    this.#pending = undefined
    const job = this.#attempt(() => readJobLine(text))
    // An invalid line that does not start like a job may not be one, so report nothing more about it.
    if (job === undefined && !/^[\d*]/.test(text)) return
    if (pending === undefined) this.#refuse('the job has no name; put a line "# lockkeeper: NAME" above it')
    const comment = pending?.comment
    if (comment !== undefined) this.#reserve(comment.name)
    const timeZone = this.#requireTimeZone()
    if (job === undefined || timeZone === undefined) return
    CronTimes.of(job.cron, timeZone)
    if (comment === undefined) return
    const variables = Object.fromEntries(this.#variables)
    this.jobs.push({ ...comment, ...job, line: this.#line, timeZone, variables })
  }

  #reserve(name: string): void {
    const other = this.#lineOfName.get(name)
    if (other === undefined) this.#lineOfName.set(name, this.#line)
    else this.#refuse(`the job in line ${other} is named "${name}" too; give each job a name of its own`)
  }

  #requireTimeZone(): string | undefined {
    if (this.#timeZone !== '') return this.#timeZone
    this.#refuse(
      'the job has no time zone; above it, set that of your cron server with a line such as CRON_TZ=Europe/Berlin',
    )
    this.#timeZone = undefined
    return undefined
  }

  /** Adds a notice for a job name without a job, as when the job is commented out. */
  #dropPending(): void {
    const { line, comment } = this.#pending ?? {}
    if (comment !== undefined) this.notices.push(`line ${line}: no job follows the name "${comment.name}"`)
  }

  #attempt<T>(read: () => T): T | undefined {
    try {
      return read()
    } catch (error) {
      if (!(error instanceof InputError)) throw error
      this.#refuse(error.message)
      return undefined
    }
  }

  #refuse(problem: string): void {
    this.problems.push(`line ${this.#line}: ${problem}`)
  }
}
