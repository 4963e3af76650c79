import type { Job } from './job.js'

/**
 * Runs `width` jobs at a time, in their order, and then those that must be alone. Whenever `hasRoom` says so, one
 * more job from the end of the queue joins them.
 */
export async function runAll(
  jobs: readonly Job[],
  width: number,
  run: (job: Job) => Promise<void>,
  hasRoom?: () => Promise<boolean>,
): Promise<void> {
  const waiting = jobs.filter(({ isAlone }) => !isAlone)
  const work = async (): Promise<void> => {
    for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) await run(job)
  }
  const fill = async (): Promise<void> => {
    while (hasRoom !== undefined && waiting.length > 0) {
      const job = (await hasRoom()) && waiting.pop()
      if (job) await run(job)
    }
  }
  await Promise.all([...Array.from({ length: width }, work), fill()])
  for (const job of jobs) if (job.isAlone) await run(job)
}
