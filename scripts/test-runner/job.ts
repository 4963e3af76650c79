import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'

/** One process to run: a test file, or a check. */
export interface Job {
  readonly name: string
  readonly part: string
  readonly command: readonly [string, ...string[]]
  readonly env?: NodeJS.ProcessEnv
  /** Nothing else may run next to it. */
  readonly isAlone?: boolean
  /** If it takes longer, it is considered to hang. The default is 15. */
  readonly minutesMax?: number
  /** Reads the output. Without it, the job counts as one test. */
  readonly count?: (output: string) => Counts
}

export interface Counts {
  readonly passed: number
  readonly failed: number
  /** The title of each skipped test, with the reason. */
  readonly skipped: readonly string[]
  /** The number of tests that are left to the full run. They are not among the skipped ones. */
  readonly leftToFullRun?: number
}

export interface JobResult extends Counts {
  readonly job: Job
  readonly seconds: number
  readonly output: string
}

/** Reads the output of `node --test-reporter=spec`. */
export function countTests(output: string): Counts {
  const total = (name: string): number => lastNumber(output, new RegExp(`^ℹ ${name} (\\d+)$`, 'gm'))
  // The total of skipped tests leaves out whole suites, so the lines with a reason are collected.
  const notRun = output.match(/(?<=^ *﹣ ).* \([\d.]+ms\) # .*/gm) ?? []
  const skipped = notRun.filter((line) => !line.endsWith('# left to the full run'))
  const leftToFullRun = notRun.length - skipped.length
  return { passed: total('pass'), failed: total('fail') + total('cancelled'), skipped, leftToFullRun }
}

/** Reads the last line of `npm run simulate` or `npm run explore`. */
export function countSeeds(output: string): Counts {
  const passed = lastNumber(output, /^(\d+) passed, \d+ failed$/gm)
  return { passed, failed: lastNumber(output, /^\d+ passed, (\d+) failed$/gm), skipped: [] }
}

function lastNumber(text: string, pattern: RegExp): number {
  return Number([...text.matchAll(pattern)].at(-1)?.[1] ?? 0)
}

/** The output goes to `logFile`: a pipe would stay open for as long as a process that the job has left behind. */
export async function runJob(job: Job, logFile: string): Promise<JobResult> {
  const beganMs = performance.now()
  const log = await open(logFile, 'w')
  const problem = await problemOf(job, log)
  await log.close()
  const output = readFileSync(logFile, 'utf8') + (problem ?? '')
  const {
    passed,
    failed,
    skipped,
    leftToFullRun = 0,
  } = job.count?.(output) ?? {
    passed: problem === undefined ? 1 : 0,
    failed: 0,
    skipped: [],
  }
  const hasFailed = problem !== undefined || passed + skipped.length + leftToFullRun === 0
  const seconds = (performance.now() - beganMs) / 1_000
  return { job, seconds, output, passed, failed: Math.max(failed, hasFailed ? 1 : 0), skipped, leftToFullRun }
}

async function problemOf(
  { command, env, minutesMax = 15 }: Job,
  log: FileHandle,
): Promise<string | undefined> {
  const [program, ...args] = command
  const child = spawn(program, args, {
    stdio: ['ignore', log.fd, log.fd],
    env: { ...process.env, ...env },
    signal: AbortSignal.timeout(minutesMax * 60_000),
  })
  try {
    const [code, signal] = await once(child, 'exit')
    return code === 0 ? undefined : `\n${program} ended with ${signal ?? `exit code ${code}`}\n`
  } catch (error) {
    return `\n${error}\n`
  }
}
