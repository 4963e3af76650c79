/** Runs the tiers that are its arguments, after scripts/test has installed and built what they need. */
import { mkdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { COMMITTED, longestFirst, MEASURED, readDurations, writeDurations } from './durations.js'
import { isolateEnvironment } from './environment.js'
import { type Job, type JobResult, runJob } from './job.js'
import { backgroundWorkEnded, hasIdleCore } from './machine.js'
import { jobsOf } from './plan.js'
import { runAll } from './pool.js'
import { conclusion, leftToSoak, partLine, summary } from './report.js'
import { testFiles } from './tiers.js'

const LOGS = 'dist/test-logs'

const tiers = [...new Set(process.argv.slice(2))]
const durations = readDurations(COMMITTED, MEASURED)
const results: JobResult[] = []

isolateEnvironment()
delete process.env.SOAK
mkdirSync(LOGS, { recursive: true })

// The tier soak repeats files of the others, which must not run twice at the same time.
await runTiers(tiers.filter((tier) => tier !== 'soak'))
if (tiers.includes('soak')) await runTiers(['soak'])
else
  console.log(leftToSoak(results, testFiles('test/soak', 'test/soak/'), Boolean(process.env.CI)).join('\n'))
const { line, hasPassed } = conclusion(results, Boolean(process.env.CI))
console.log([...summary(results), '', line].join('\n'))
process.exitCode = hasPassed ? 0 : 1

async function runTiers(chosen: readonly string[]): Promise<void> {
  if (chosen.length === 0) return
  console.log(`Running ${chosen.join(', ')}`)
  const beganMs = performance.now()
  const jobs = longestFirst(chosen.flatMap(jobsOf), durations)
  const run = async (job: Job): Promise<void> => {
    if (job.isAlone) await backgroundWorkEnded()
    results.push(await runJob(job, join(LOGS, `${job.name.replace(/\W+/g, '-')}.log`)))
    writeDurations(MEASURED, durations, results)
    const ofPart = results.filter((result) => result.job.part === job.part)
    if (ofPart.length === jobs.filter(({ part }) => part === job.part).length)
      console.log(partLine(job.part, ofPart))
  }
  await runAll(jobs, availableParallelism(), run, hasIdleCore)
  console.log(`  in ${Math.round((performance.now() - beganMs) / 1_000)} s`)
}
