import { readdirSync, readFileSync } from 'node:fs'
import { type Declaration, declarationsIn } from './declarations.js'

const TIERS = ['default', 'cluster', 'faults', 'integrations', 'clients', 'soak'] as const
export type Tier = (typeof TIERS)[number]

/** Test files that are reported in one line. */
export interface Part {
  readonly tier: Tier
  readonly name: string
  /** Paths below `test/`, without `.test.ts`. */
  readonly files: readonly string[]
}

/**
 * The parts, each with its folders below `test/`. A file belongs to the part with the longest matching entry.
 * The default tier may use only Node.js, npm, and the groups `checks` and `contract` of test/dependencies.
 */
const PARTS: Readonly<Record<Tier, Readonly<Record<string, string>>>> = {
  default: {
    processes: 'processes/',
    raft: 'raft/',
    machine: 'machine/ collections/ generated',
    replica: 'replica/',
    storage: 'storage/ recovery/',
    peers: 'transport/ membership/',
    platform: 'platform/',
    api: 'service/ gateway/ server/ protocol/',
    client: 'client/ testing/',
    cli: 'cli/',
    commands: 'commands/',
    releases: 'releases/',
    lint: 'tidy tidy/ scripts/',
  },
  cluster: {
    cluster: 'cluster/',
    examples: 'examples/',
    overload: 'cluster/overload/',
    'large state': 'cluster/large-state/',
    'random runs': 'cluster/random-runs/',
    simulation: 'simulation/',
    search: 'explore/',
  },
  faults: {
    disks: 'faults/disks/',
    'power cuts': 'faults/power-cuts/',
    namespaces: 'faults/namespaces/',
  },
  integrations: {
    deployment: 'deployment/',
    guards: 'guards/',
    etcd: 'etcd/',
    frameworks: 'nestjs/ frameworks/',
    migrating: 'migrating/',
    redis: 'redis/',
    java: 'java/',
    monitoring: 'monitoring/',
    browser: 'browser/',
    chaos: 'chaos/',
  },
  clients: { clients: 'clients/' },
  soak: {
    'large state': 'soak/large-state/',
    'long stories': 'soak/stories/',
    kubernetes: 'soak/kubernetes/',
    benchmarks: 'soak/benchmarks/',
  },
}

/** These measure real time, or need all cores. Nothing else runs next to them. */
const ALONE = /-timing$|^processes\/|\/(attacks|small-heap)$/

/** These start first, so that the other cores don't wait for one of them at the end. */
const LONG = `
  commands/ simulation/ cluster/random-runs/twin cluster/releases/upgrade cluster/procedures/ deployment/installs deployment/image
  deployment/release etcd/clients redis/libraries guards/postgres browser/ chaos/ clients/libraries clients/checks clients/pages
  clients/spring-boot`

/** In the default tier, the files of each of these folders share a process: loading the product costs more than most tests. */
const TOGETHER = `
  raft/ machine/ collections/ replica/ storage/ recovery/ membership/ transport/ platform/ service/ service/audit-log/ gateway/
  client/ cli/ releases/`

/** These depend on HTTP/2 and TLS of Node.js, its heap or its signals, and run again with the newest one. */
const NEWEST_NODE = `
  gateway/admin/ gateway/native service/stop service/unique-strings platform/listener platform/heap transport/transport
  soak/large-state/small-heap`

/** Lists the sources, so that leftovers in dist/ don't run. */
export function testFiles(directory = 'test', prefix = ''): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory()) return /^(.*)\.test\.ts$/.exec(prefix + entry.name)?.[1] ?? []
    if (entry.name === 'node_modules') return []
    return testFiles(`${directory}/${entry.name}`, `${prefix}${entry.name}/`)
  })
}

/** Throws if a file is in no part: it would never run. */
export function partsOf(files: readonly string[]): Part[] {
  const parts = TIERS.flatMap((tier) =>
    Object.entries(PARTS[tier]).map(([name, list]) => ({ tier, name, list, files: [] as string[] })),
  )
  for (const file of files) {
    const lengths = parts.map(({ list }) => longestMatch(list, file))
    const longest = Math.max(...lengths)
    if (longest === 0)
      throw new Error(`test/${file}.test.ts is in no part; add it to scripts/test-runner/tiers.ts`)
    parts[lengths.indexOf(longest)]!.files.push(file)
  }
  return parts.map(({ tier, name, files }) => ({ tier, name, files }))
}

/** The files of these tiers often wait for other programs, and do not depend on having a core to themselves. */
export function fillsIdleCores(tier: Tier): boolean {
  return tier === 'integrations' || tier === 'clients'
}

export function runsAlone(file: string): boolean {
  return ALONE.test(file)
}

export function startsFirst(file: string): boolean {
  return longestMatch(LONG, file) > 0
}

/** Returns the folder whose process the file shares, if there is one. */
export function sharedFolderOf(file: string): string | undefined {
  if (runsAlone(file) || declares(file, 'own-process')) return undefined
  return file.slice(0, longestMatch(TOGETHER, file)) || undefined
}

export function doesMoreInSoak(file: string): boolean {
  return declares(file, 'soak')
}

export function declares(file: string, declaration: Declaration): boolean {
  const path = `test/${file}.test.ts`
  return declarationsIn(path, readFileSync(path, 'utf8')).includes(declaration)
}

export function runsWithNewestNode(file: string): boolean {
  return longestMatch(NEWEST_NODE, file) > 0
}

function longestMatch(list: string, file: string): number {
  const entries = list.trim().split(/\s+/)
  const matches = entries.filter((entry) => (entry.endsWith('/') ? file.startsWith(entry) : file === entry))
  return Math.max(0, ...matches.map(({ length }) => length))
}
