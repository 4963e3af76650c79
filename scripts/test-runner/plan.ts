import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { countSeeds, countTests, type Job } from './job.js'
import { partsOf, runsAlone, runsWithNewestNode, type Tier, testFiles } from './tiers.js'

/** scripts/tools installs it. */
const NEWEST_NODE = resolve('node_modules/.cache/deployment/bin')
/** A test file that takes longer is considered to hang. */
const TEST_MS_MAX = 600_000
/** A change to Raft or the machine needs thousands: npm run simulate. */
const SEEDS = { default: 4, cluster: 36 } as const

/** The jobs of a tier, in the order in which they start. */
export function jobsOf(tier: Tier): Job[] {
  const files = testFiles()
  const parts = partsOf(files).filter((part) => part.tier === tier)
  const tests = parts.flatMap(({ name, files }) => files.map((file) => testJob(name, file)))
  switch (tier) {
    case 'default':
      return [check('lint', 'biome', 'check'), check('lint', 'knip'), ...tests, seeds(1, SEEDS.default)]
    case 'cluster':
      return [...tests, seeds(1 + SEEDS.default, SEEDS.cluster)]
    case 'faults':
      return tests
    case 'integrations':
      return [check('benchmarks', 'tsc', '-p', 'scripts'), ...tests, ...withNewestNode(files)]
  }
}

function testJob(part: string, file: string): Job {
  const options = ['--enable-source-maps', '--test', '--test-reporter=spec', `--test-timeout=${TEST_MS_MAX}`]
  return {
    name: `test/${file}.test.ts`,
    part,
    command: ['node', ...options, `dist/test/${file}.test.js`],
    isAlone: runsAlone(file),
    count: countTests,
  }
}

function check(part: string, program: string, ...args: readonly string[]): Job {
  return { name: [program, ...args].join(' '), part, command: [`node_modules/.bin/${program}`, ...args] }
}

/** The simulation has a thread for each core. */
function seeds(from: number, count: number): Job {
  const args = ['--from', String(from), '--seeds', String(count)]
  return {
    name: `npm run simulate -- ${args.join(' ')}`,
    part: 'simulation',
    command: ['node', '--enable-source-maps', 'dist/test/simulation/main.js', ...args],
    isAlone: true,
    count: countSeeds,
  }
}

function withNewestNode(files: readonly string[]): Job[] {
  const part = 'newest node'
  if (!existsSync(`${NEWEST_NODE}/node`)) {
    const skipped = ['the tests with the newest Node.js # need micromamba and --install']
    return [{ name: part, part, command: ['true'], count: () => ({ passed: 0, failed: 0, skipped }) }]
  }
  const env = { PATH: `${NEWEST_NODE}:${process.env.PATH}` }
  return files
    .filter(runsWithNewestNode)
    .map((file) => testJob(part, file))
    .map((job) => ({ ...job, name: `${job.name} (${part})`, env }))
}
