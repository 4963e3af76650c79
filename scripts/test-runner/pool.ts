import type { Job } from './job.js'

/** Runs up to `width` jobs at a time, the long ones first, and then those that must be alone. */
export async function runAll(
  jobs: readonly Job[],
  width: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const waiting = jobs.filter(({ isAlone }) => !isAlone)
  waiting.sort((a, b) => Number(b.isLong ?? false) - Number(a.isLong ?? false))
  const work = async (): Promise<void> => {
    for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) await run(job)
  }
  await Promise.all(Array.from({ length: width }, work))
  for (const job of jobs) if (job.isAlone) await run(job)
}
