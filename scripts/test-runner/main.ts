/** Runs the tiers that are its arguments, after scripts/test has installed and built what they need. */
import { mkdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { isolateEnvironment } from './environment.js'
import { type Job, type JobResult, runJob } from './job.js'
import { backgroundWorkEnded, hasIdleCore } from './machine.js'
import { jobsOf } from './plan.js'
import { runAll } from './pool.js'
import { conclusion, partLine, summary, tierLine } from './report.js'
import { fillsIdleCores, type Tier, testFiles } from './tiers.js'

const LOGS = 'dist/test-logs'

const tiers = process.argv.slice(2) as Tier[]
const results: JobResult[] = []

isolateEnvironment()
delete process.env.SOAK
mkdirSync(LOGS, { recursive: true })

for (const tier of tiers) await runTier(tier)
if (!tiers.includes('soak'))
  console.log(`Only soak runs the ${testFiles('test/soak').length} files in test/soak.`)
const { line, hasPassed } = conclusion(results, Boolean(process.env.CI))
console.log([...summary(results, tiers.join() !== 'default'), '', line].join('\n'))
process.exitCode = hasPassed ? 0 : 1

async function runTier(tier: Tier): Promise<void> {
  console.log(`Tier ${tier}`)
  const beganMs = performance.now()
  const jobs = jobsOf(tier)
  const finished: JobResult[] = []
  const run = async (job: Job): Promise<void> => {
    if (job.isAlone) await backgroundWorkEnded()
    finished.push(await runJob(job, join(LOGS, `${job.name.replace(/\W+/g, '-')}.log`)))
    const ofPart = finished.filter((result) => result.job.part === job.part)
    if (ofPart.length === jobs.filter(({ part }) => part === job.part).length)
      console.log(partLine(job.part, ofPart))
  }
  await runAll(jobs, availableParallelism(), run, fillsIdleCores(tier) ? hasIdleCore : undefined)
  console.log(tierLine(finished, (performance.now() - beganMs) / 1_000))
  results.push(...finished)
}
