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
import { conclusion, leftToFullRun, partLine, summary } from './report.js'
import { declares, testFiles, tierOf } from './tiers.js'

const LOGS = 'dist/test-logs'

const tiers = [...new Set(process.argv.slice(2))]
const isFull = Boolean(process.env.FULL)
const isCi = Boolean(process.env.CI)
const durations = readDurations(COMMITTED, MEASURED)
const results: JobResult[] = []

isolateEnvironment()
mkdirSync(LOGS, { recursive: true })

console.log(`Running ${tiers.join(', ')}`)
const beganMs = performance.now()
const jobs = tiers.flatMap((tier) => jobsOf(tier, isFull))
await runAll(longestFirst(jobs, durations), availableParallelism(), run, hasIdleCore)
console.log(`  in ${Math.round((performance.now() - beganMs) / 1_000)} s`)

if (!isFull) {
  const leftOut = testFiles().filter((file) => tiers.includes(tierOf(file)) && declares(file, 'full-only'))
  console.log(leftToFullRun(results, leftOut, isCi).join('\n'))
}
const { line, hasPassed } = conclusion(results, isCi)
console.log([...summary(results), '', line].join('\n'))
process.exitCode = hasPassed ? 0 : 1

async function run(job: Job): Promise<void> {
  if (job.isAlone) await backgroundWorkEnded()
  results.push(await runJob(job, join(LOGS, `${job.name.replace(/\W+/g, '-')}.log`)))
  writeDurations(MEASURED, durations, results)
  const ofPart = results.filter((result) => result.job.part === job.part)
  if (ofPart.length === jobs.filter(({ part }) => part === job.part).length)
    console.log(partLine(job.part, ofPart))
}
