/** Runs the tiers that are its arguments, after scripts/test has installed and built what they need. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { type JobResult, runJob } from './job.js'
import { jobsOf } from './plan.js'
import { runAll } from './pool.js'
import { conclusion, partLine, summary, tierLine } from './report.js'
import { type Tier, testFiles } from './tiers.js'

const LOGS = 'dist/test-logs'

const tiers = process.argv.slice(2) as Tier[]
const results: JobResult[] = []

// Tools keep caches in the home directory, and the user's own settings must not reach a test.
const home = mkdtempSync(join(tmpdir(), 'lockkeeper-home-'))
process.on('exit', () => rmSync(home, { recursive: true, force: true }))
process.on('SIGINT', () => process.exit(130))
for (const name of Object.keys(process.env))
  if (/^(XDG_|LOCKKEEPER_|FORCE_COLOR$|SOAK$)/.test(name)) delete process.env[name]
// Node.js would parse the extra certificates at the start of every process, and tests connect only to this machine.
Object.assign(process.env, { HOME: home, NODE_EXTRA_CA_CERTS: '' })
// The shims of version managers need the real home directory to find Node.js. A directory that is already on the PATH
// keeps its place: /usr/bin would hide the Go and the Python that the user has chosen.
const path = (process.env.PATH ?? '').split(delimiter)
if (!path.includes(dirname(process.execPath)))
  process.env.PATH = [dirname(process.execPath), ...path].join(delimiter)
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
  await runAll(jobs, availableParallelism(), async (job) => {
    finished.push(await runJob(job, join(LOGS, `${job.name.replace(/\W+/g, '-')}.log`)))
    const ofPart = finished.filter((result) => result.job.part === job.part)
    if (ofPart.length === jobs.filter(({ part }) => part === job.part).length)
      console.log(partLine(job.part, ofPart))
  })
  console.log(tierLine(finished, (performance.now() - beganMs) / 1_000))
  results.push(...finished)
}
