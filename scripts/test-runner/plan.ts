import { randomInt } from 'node:crypto'
import { countSeeds, countTests, type Job } from './job.js'
import { declares, partOf, runsAlone, sharedFolderOf, testFiles, tierOf } from './tiers.js'

/** `--test` would start a second process for each file, and `--enable-source-maps` would parse the map of each module. */
const NODE = ['node', '--test-reporter=spec'] as const
/** A change to Raft or the machine needs thousands: npm run simulate. Only the full run draws new ones. */
const SEEDS = { unit: 2, gate: 2, checkers: 24, full: 200 } as const

/** The jobs of a tier, in the gate or in the full run. */
export function jobsOf(tier: string, isFull: boolean): Job[] {
  const files = testFiles().filter(
    (file) => tierOf(file) === tier && (isFull || !declares(file, 'full-only')),
  )
  const tests = isFull ? testJobs(files).map(atFullLength) : testJobs(files)
  return [...checksOf(tier, isFull), ...tests]
}

/** What a tier runs besides its test files. */
function checksOf(tier: string, isFull: boolean): Job[] {
  switch (tier) {
    case 'unit':
      return [seeds(tier, 1, SEEDS.unit)]
    case 'repository':
      return [check(tier, 'biome', 'check'), check(tier, 'knip')]
    case 'checkers':
      return [
        explore(tier),
        seeds(tier, 1 + SEEDS.unit, isFull ? SEEDS.checkers : SEEDS.gate),
        ...(isFull ? [explore(tier, '--full'), seeds(tier, randomInt(1, 2 ** 30), SEEDS.full)] : []),
      ]
    case 'packaging':
      return [check(tier, 'tsc', '-p', 'scripts')]
    default:
      return []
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
    isAlone: runsAlone(file),
    ...(declares(file, 'long') ? { minutesMax: 60 } : {}),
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

/** It has a name of its own, and therefore its own log and duration. */
function atFullLength(job: Job): Job {
  return { ...job, name: `${job.name} (full)`, env: { FULL: '1' } }
}
