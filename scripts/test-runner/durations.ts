import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { Job, JobResult } from './job.js'

/** A fresh clone starts from this file. To update it, copy the measured one over it after a run. */
export const COMMITTED = 'scripts/test-runner/durations.json'
export const MEASURED = 'dist/test-logs/durations.json'

/** The seconds that each job has taken, by its name. */
export type JobDurations = Readonly<Record<string, number>>

/** Later files take precedence, and missing ones are left out. */
export function readDurations(...files: readonly string[]): JobDurations {
  return Object.assign({}, ...files.filter(existsSync).map((file) => JSON.parse(readFileSync(file, 'utf8'))))
}

/** Keeps the durations of the jobs that have not run, and of those that have failed or skipped tests. */
export function writeDurations(file: string, known: JobDurations, results: readonly JobResult[]): void {
  const complete = results.filter(({ failed, skipped }) => failed + skipped.length === 0)
  const measured = Object.fromEntries(complete.map(({ job, seconds }) => [job.name, Math.ceil(seconds)]))
  const sorted = Object.entries({ ...known, ...measured }).sort(([a], [b]) => (a < b ? -1 : 1))
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`)
}

/** A variant takes as long as its plain job until it is measured. A new job could be the longest, so it starts first. */
export function longestFirst(jobs: readonly Job[], durations: JobDurations): Job[] {
  const seconds = ({ name }: Job): number =>
    durations[name] ?? durations[name.replace(/ \(.*\)$/, '')] ?? Number.MAX_SAFE_INTEGER
  return [...jobs].sort((a, b) => seconds(b) - seconds(a))
}
