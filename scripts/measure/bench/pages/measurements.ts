/** The runs behind the figures of the README and the page on performance. The text of those pages states these settings. */
import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { FENCE_TIMES, type FenceFigures, measureFences } from '../fences.js'
import { INTERFACE_TIMES, type InterfaceFigures, measureInterfaces } from '../interfaces/measure.js'
import { LANGUAGE_TIMES, type LanguageFigures, measureLanguages } from '../languages.js'
import { type ComparisonOptions, type ComparisonRow, compare } from '../peers/compare.js'
import { measureRatios, RATIO_TIMES } from '../ratios.js'

const PROGRAM_MS_MAX = 600_000
const SETTINGS = {
  rounds: 3,
  measuredMs: 3_000,
  warmUpMs: 3_000,
  warmUpCycles: 2_000,
  rates: [100, 300, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000],
  sessions: [],
  onProgress: console.error,
}
const WITH_ETCD = ['lockkeeper', 'etcd']

/** Services take turns only within one comparison, so a ratio never has its two figures from different ones. */
const COMPARISONS = {
  speed: { services: [...WITH_ETCD, 'zookeeper'], workloads: ['1', 'hot', '256', '256x256', 'sweep'] },
  aged: { services: WITH_ETCD, workloads: ['aged', 'aged-idle-1000', 'aged-256x256'] },
  queued: { services: ['lockkeeper-queued', 'lockkeeper'], workloads: ['1'] },
  redisClient: { services: ['lockkeeper-redis', 'redis'], workloads: ['256'] },
  distance: { services: WITH_ETCD, workloads: ['1-data-centres'] },
  failover: { services: [...WITH_ETCD, 'lockkeeper-etcd'], workloads: ['failover'], warmUpCycles: 1_000 },
  slowDisks: { services: WITH_ETCD, workloads: ['slowest-disks'] },
  idle: { services: WITH_ETCD, workloads: ['idle-1', 'idle-independent', 'idle-independent-1000'] },
} satisfies Record<string, Partial<ComparisonOptions>>

type ComparisonName = keyof typeof COMPARISONS

export interface PageFigures {
  readonly cores: number
  readonly interfaces: InterfaceFigures
  readonly comparisons: Readonly<Record<ComparisonName, readonly ComparisonRow[]>>
  readonly languages: LanguageFigures
  readonly ratios: readonly ComparisonRow[]
  readonly fences: FenceFigures
  readonly failovers: readonly {
    leader: string
    measured: string
    p50: number
    max: number
    failed: number
  }[]
  readonly reconnect: Readonly<Record<'opened' | 'reconnected' | 'reconnectedMs' | 'locksLost', number>>
}

/** Rejects as soon as a run has failed. */
export async function measurePages(): Promise<PageFigures> {
  const interfaces = await measureInterfaces(INTERFACE_TIMES, console.error)
  if (interfaces.failures.length > 0)
    throw new Error(`no page was changed: ${interfaces.failures.join('; ')}`)
  return {
    cores: availableParallelism(),
    interfaces,
    languages: await measureLanguages(LANGUAGE_TIMES, console.error),
    ratios: await measureRatios(RATIO_TIMES, console.error),
    fences: await measureFences(FENCE_TIMES),
    reconnect: await figuresOf('reconnect', '--clients=50000', '--processes=1', '--ttl=10'),
    failovers: await figuresOf('failover', '--trials=7'),
    comparisons: await compareAll(),
  }
}

async function compareAll(): Promise<PageFigures['comparisons']> {
  const results = []
  for (const [name, options] of Object.entries(COMPARISONS)) {
    const rows = await compare({ ...SETTINGS, ...options })
    const failed = rows.find(({ failure }) => failure !== undefined)
    if (failed)
      throw new Error(`no page was changed, because ${failed.service} has failed: ${failed.failure}`)
    results.push([name, rows])
  }
  return Object.fromEntries(results)
}

/** Runs another program of scripts/measure. */
async function figuresOf<Figures>(program: string, ...args: readonly string[]): Promise<Figures> {
  console.error(program, ...args)
  const main = fileURLToPath(new URL(`../../${program}/main.js`, import.meta.url))
  const folder = await mkdtemp(join(tmpdir(), 'lockkeeper-bench-'))
  try {
    const file = join(folder, 'figures.json')
    await promisify(execFile)(process.execPath, [main, ...args, '--json', file], { timeout: PROGRAM_MS_MAX })
    return JSON.parse(await readFile(file, 'utf8'))
  } finally {
    await rm(folder, { recursive: true })
  }
}
