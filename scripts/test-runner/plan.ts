import { randomInt } from 'node:crypto'
import { hasShippedNode, nodeEnvironmentOf, shippedNodeEnvironment } from './environment.js'
import { countSeeds, countTests, type Job } from './job.js'
import {
  doesMoreInSoak,
  type Part,
  partsOf,
  runsAlone,
  runsWithNewestNode,
  sharedFolderOf,
  startsFirst,
  type Tier,
  testFiles,
} from './tiers.js'

/** `--test` would start a second process for each file, and `--enable-source-maps` would parse the map of each module. */
const NODE = ['node', '--test-reporter=spec'] as const
/** A change to Raft or the machine needs thousands: npm run simulate. Only `soak` draws new ones. */
const SEEDS = { default: 2, cluster: 24, soak: 200 } as const

/** The jobs of a tier, in the order in which they start. */
export function jobsOf(tier: Tier): Job[] {
  const env = nodeEnvironmentOf(tier)
  const jobs = jobsForAnyNode(tier)
  if (env === undefined) return jobs
  return hasShippedNode() ? jobs.map((job) => ({ ...job, env })) : [...jobs, missingNode()]
}

function jobsForAnyNode(tier: Tier): Job[] {
  const files = testFiles()
  const parts = partsOf(files).filter((part) => part.tier === tier)
  const tests = parts.flatMap(jobsOfPart)
  switch (tier) {
    case 'default':
      return [check('lint', 'biome', 'check'), check('lint', 'knip'), ...tests, seeds(1, SEEDS.default)]
    case 'cluster':
      return [explore(), ...tests, seeds(1 + SEEDS.default, SEEDS.cluster)]
    case 'faults':
    case 'clients':
      return tests
    case 'integrations':
      return [check('scripts', 'tsc', '-p', 'scripts'), ...tests]
    case 'soak':
      return [
        ...[...tests, ...atFullLength(files)].map((job) => ({ ...job, env: { ...job.env, SOAK: '1' } })),
        explore('--soak'),
        ...withNewestNode(files),
        seeds(randomInt(1, 2 ** 30), SEEDS.soak),
      ]
  }
}

function jobsOfPart({ tier, name, files }: Part): Job[] {
  const folders = files.map((file) => (tier === 'default' ? sharedFolderOf(file) : undefined))
  const filesOf = (folder?: string): string[] => files.filter((_, k) => folders[k] === folder)
  return [...new Set(folders)].flatMap((folder) =>
    folder === undefined
      ? filesOf().map((file) => testJob(name, file))
      : folderJob(name, folder, filesOf(folder)),
  )
}

function folderJob(part: string, folder: string, files: readonly string[]): Job {
  const paths = files.map((file) => `dist/test/${file}.test.js`)
  return {
    name: `test/${folder.slice(0, -1)}`,
    part,
    command: [...NODE, 'dist/scripts/test-runner/together.js', ...paths],
    isLong: true,
    count: countTests,
  }
}

function testJob(part: string, file: string): Job {
  return {
    name: `test/${file}.test.ts`,
    part,
    command: [...NODE, `dist/test/${file}.test.js`],
    isAlone: runsAlone(file),
    isLong: startsFirst(file),
    count: countTests,
  }
}

function check(part: string, program: string, ...args: readonly string[]): Job {
  return { name: [program, ...args].join(' '), part, command: [`node_modules/.bin/${program}`, ...args] }
}

function explore(...args: readonly string[]): Job {
  return {
    name: ['npm run explore --', ...args].join(' '),
    part: 'search',
    command: ['node', 'dist/test/explore/main.js', ...args],
    isLong: true,
    minutesMax: 60,
    count: countSeeds,
  }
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

function atFullLength(files: readonly string[]): Job[] {
  return partsOf(files.filter(doesMoreInSoak))
    .filter(({ tier }) => tier !== 'soak')
    .flatMap(({ tier, files }) =>
      files.map((file) => ({ ...repeatedJob('full length', file), env: { ...nodeEnvironmentOf(tier) } })),
    )
}

/** Its name differs from that of the file's usual job, so that it has its own log. */
function repeatedJob(part: string, file: string): Job {
  const job = testJob(part, file)
  return { ...job, name: `${job.name} (${part})` }
}

function withNewestNode(files: readonly string[]): Job[] {
  if (!hasShippedNode()) return [missingNode()]
  const env = shippedNodeEnvironment()
  return files.filter(runsWithNewestNode).map((file) => ({ ...repeatedJob('newest node', file), env }))
}

function missingNode(): Job {
  const part = 'newest node'
  const skipped = ['the run with the Node.js that we ship # needs micromamba and --install']
  return { name: part, part, command: ['true'], count: () => ({ passed: 0, failed: 0, skipped }) }
}
