/**
 * Implements `lockkeeper schedule --check`, which shows what a crontab would do without running its commands.
 */
/// <reference lib="esnext.temporal" />
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { CronTimes } from '../../platform/cron/cron-times.js'
import { environmentOfUser } from '../jobs/wrapper/environment.js'
import { printError, printEscaped } from '../printing/print.js'
import type { CrontabJob } from './crontab.js'
import { settingOf } from './job-setting.js'

const TIMES_SHOWN = 3
const LOOKUP_MS_MAX = 5_000
/**
 * Matches a command's first word, if a shell can expand it without running anything. Assignments and
 * subshells do not match.
 */
const PLAIN_WORD =
  /^(?:[\p{L}\d_./~+@:,-]|\$\w|\$\{\w+\}|'[^']*'|"(?:[^"$`\\]|\$\w|\$\{\w+\})*")+(?=[\s;&|]|$)/u
const IS_RUNNABLE = 'case $1 in */*) test -f "$1" && test -x "$1";; *) command -v "$1";; esac'

export function checkJobs(file: string, jobs: readonly CrontabJob[]): void {
  const nowMs = Date.now()
  for (const job of jobs) {
    printJob(job, nowMs)
    const warning = warningAbout(job)
    if (warning !== undefined) printError(`warning: ${file}, line ${job.line}: ${warning}`)
  }
}

function printJob({ name, cron, timeZone, command, input }: CrontabJob, nowMs: number): void {
  const times = CronTimes.of(cron, timeZone)
  printEscaped(`${name}: ${cron} in ${timeZone}`)
  printEscaped(`  command  ${command}`)
  for (const line of input.split('\n').slice(0, -1)) printEscaped(`  stdin    ${line}`)
  for (let k = 0, timeMs = times.after(nowMs); k < TIMES_SHOWN; k++, timeMs = times.after(timeMs))
    printEscaped(`  ${k === 0 ? 'next' : 'then'}     ${localTime(timeMs, timeZone)}`)
}

/** Returns why the job would probably fail on this host. */
function warningAbout(job: CrontabJob): string | undefined {
  const { shell, directory, variables } = settingOf(job)
  if (!existsSync(directory)) return `its directory ${directory} does not exist; set HOME above it`
  const words = job.command.split(/\s+/)
  const wrapper = words.findIndex((word) => /(^|\/)lockkeeper$/.test(word))
  if (wrapper >= 0 && /^(schedule|lock)$/.test(words[wrapper + 1] ?? '') && words[wrapper + 2] === job.name)
    return `the run holds "${job.name}" already; remove "lockkeeper ${words[wrapper + 1]} ... --" before the command`
  const word = PLAIN_WORD.exec(job.command)?.[0]
  const { status, error } = spawnSync(
    shell,
    ['-c', word === undefined ? ':' : `set -- ${word}; ${IS_RUNNABLE}`],
    {
      cwd: directory,
      env: { ...environmentOfUser(), ...variables },
      stdio: 'ignore',
      timeout: LOOKUP_MS_MAX,
    },
  )
  if (error !== undefined) return `its shell cannot run (${error.message}); check SHELL`
  if (status === 0 || word === undefined) return undefined
  const remedy = word.includes('/')
    ? 'check its path and its permissions'
    : 'check PATH, or remove the word if it is the user of a system crontab'
  return `${word} is not a program, a builtin or an assignment; ${remedy}`
}

function localTime(timeMs: number, timeZone: string): string {
  const time = Temporal.Instant.fromEpochMilliseconds(timeMs).toZonedDateTimeISO(timeZone)
  const weekday = time.toPlainDate().toLocaleString('en', { weekday: 'short' })
  return `${weekday} ${time.toPlainDate()} ${time.toPlainTime().toString({ smallestUnit: 'minute' })} ${time.offset}`
}
