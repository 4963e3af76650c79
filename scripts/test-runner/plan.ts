import { randomInt } from 'node:crypto'
import { hasShippedNode, nodeEnvironmentOf, shippedNodeEnvironment } from './environment.js'
import { countSeeds, countTests, type Job } from './job.js'
import { declares, partOf, runsAlone, sharedFolderOf, testFiles, tierOf } from './tiers.js'

/** `--test` would start a second process for each file, and `--enable-source-maps` would parse the map of each module. */
const NODE = ['node', '--test-reporter=spec'] as const
/** A change to Raft or the machine needs thousands: npm run simulate. Only `soak` draws new ones. */
const SEEDS = { unit: 2, checkers: 24, soak: 200 } as const

export function jobsOf(tier: string): Job[] {
  const env = nodeEnvironmentOf(tier)
  const jobs = jobsForAnyNode(tier)
  if (env === undefined) return jobs
  return hasShippedNode() ? jobs.map((job) => ({ ...job, env })) : [...jobs, missingNode(tier)]
}

function jobsForAnyNode(tier: string): Job[] {
  const files = testFiles()
  const tests = testJobs(files.filter((file) => tierOf(file) === tier))
  switch (tier) {
    case 'unit':
      return [...tests, seeds(tier, 1, SEEDS.unit)]
    case 'repository':
      return [check(tier, 'biome', 'check'), check(tier, 'knip'), ...tests]
    case 'checkers':
      return [explore(tier), ...tests, seeds(tier, 1 + SEEDS.unit, SEEDS.checkers)]
    case 'packaging':
      return [check(tier, 'tsc', '-p', 'scripts'), ...tests]
    case 'soak':
      return [
        ...[...tests, ...atFullLength(files)].map((job) => ({ ...job, env: { ...job.env, SOAK: '1' } })),
        explore(tier, '--soak'),
        ...withNewestNode(files),
        seeds(tier, randomInt(1, 2 ** 30), SEEDS.soak),
      ]
    default:
      return tests
  }
}

function testJobs(files: readonly string[]): Job[] {
  const folders = files.map(sharedFolderOf)
  const filesOf = (folder?: string): string[] => files.filter((_, k) => folders[k] === folder)
  return [...new Set(folders)].flatMap((folder) =>
    folder === undefined ? filesOf().map(testJob) : folderJob(folder, filesOf(folder)),
  )
}

function folderJob(folder: string, files: readonly string[]): Job {
  const paths = files.map((file) => `dist/test/${file}.test.js`)
  return {
    name: `test/${folder}`,
    part: partOf(files[0]!),
    command: [...NODE, 'dist/scripts/test-runner/together.js', ...paths],
    count: countTests,
  }
}

function testJob(file: string): Job {
  return {
    name: `test/${file}.test.ts`,
    part: partOf(file),
    command: [...NODE, `dist/test/${file}.test.js`],
    env: { ...nodeEnvironmentOf(file) },
    isAlone: runsAlone(file),
    count: countTests,
  }
}

function check(part: string, program: string, ...args: readonly string[]): Job {
  return { name: [program, ...args].join(' '), part, command: [`node_modules/.bin/${program}`, ...args] }
}

function explore(tier: string, ...args: readonly string[]): Job {
  return {
    name: ['npm run explore --', ...args].join(' '),
    part: `${tier}/explore`,
    command: ['node', 'dist/test/checkers/explore/main.js', ...args],
    minutesMax: 60,
    count: countSeeds,
  }
}

/** The simulation has a thread for each core. */
function seeds(tier: string, from: number, count: number): Job {
  const args = ['--from', String(from), '--seeds', String(count)]
  return {
    name: `npm run simulate -- ${args.join(' ')}`,
    part: `${tier}/simulation`,
    command: ['node', '--enable-source-maps', 'dist/test/checkers/simulation/main.js', ...args],
    isAlone: true,
    count: countSeeds,
  }
}

function atFullLength(files: readonly string[]): Job[] {
  return files
    .filter((file) => tierOf(file) !== 'soak' && declares(file, 'soak'))
    .map((file) => repeatedJob('full length', file))
}

/** Its name differs from that of the file's usual job, so that it has its own log. */
function repeatedJob(how: string, file: string): Job {
  const job = testJob(file)
  return { ...job, part: `soak (${how})`, name: `${job.name} (${how})` }
}

function withNewestNode(files: readonly string[]): Job[] {
  if (!hasShippedNode()) return [missingNode('soak')]
  const env = shippedNodeEnvironment()
  return files
    .filter((file) => declares(file, 'newest-node'))
    .map((file) => ({ ...repeatedJob('newest node', file), env }))
}

function missingNode(tier: string): Job {
  const part = `${tier} (newest node)`
  const skipped = ['the run with the Node.js that we ship # needs micromamba and --install']
  return { name: part, part, command: ['true'], count: () => ({ passed: 0, failed: 0, skipped }) }
}
