import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Measurement } from '../peers/figures.js'
import { type BenchTimes, measure } from '../peers/measure.js'
import { deploymentOf } from '../peers/systems/lockkeeper.js'
import type { Workload } from '../peers/workloads.js'
import { whyNoPerf } from '../perf.js'
import { quantile } from '../quantile.js'
import { type CpuParts, childrenOf, PERF_OPTIONS, removePerfFiles, sampleCpu } from './cpu-parts.js'
import { MARKS_SUFFIX, nowUs, STAGES, type Stage, type StageMark } from './marks.js'

const PROBES = new URL('./node-probes.js', import.meta.url).href
const DRIVER = fileURLToPath(new URL('./traced-driver.js', import.meta.url))

export interface TracedWorkload extends Workload {
  /** This many locks stay held, and the workers release and acquire them in turn. */
  readonly held?: number
}

interface StageRow {
  readonly stage: string
  /** Since the stage before, in µs. NaN if no acquire was traced. */
  readonly p50Us: number
  readonly p99Us: number
}

export interface Trace {
  readonly workload: TracedWorkload
  readonly measurement: Measurement
  /** How many were followed through all stages. */
  readonly acquires: number
  readonly stages: readonly StageRow[]
  /** Of the client, the leader and the followers. Empty without perf. */
  readonly cpu: readonly CpuParts[]
}

/** Runs a workload on three new nodes, follows one acquire at a time through all processes, and samples their CPU. */
export async function traceStages(workload: TracedWorkload, times: BenchTimes): Promise<Trace> {
  await using cluster = await LocalCluster.create()
  const isSampled = !whyNoPerf()
  const env = { BENCH_MARKS: cluster.directory, NODE_OPTIONS: isSampled ? PERF_OPTIONS : '' }
  const nodeEnv = { ...env, NODE_OPTIONS: `${env.NODE_OPTIONS} --import ${PROBES}` }
  await Promise.all(cluster.nodes.map((node) => node.start(nodeEnv)))
  const settings = Object.entries({ ...env, BENCH_HELD: workload.held ?? 0 }).map((each) => each.join('='))
  const deployment = deploymentOf(cluster, ['env', ...settings, process.execPath, DRIVER])
  let pids = cluster.nodes.map(({ pid }) => pid!)
  const gateways = pids.flatMap(childrenOf)
  let beganUs = 0
  let sampled: Promise<CpuParts[]> | undefined
  try {
    const measurement = await measure(deployment, workload, times, (running) => {
      pids = running
      beganUs = nowUs()
      if (isSampled) sampled = sampleCpu(pids, beganUs + times.measuredMs * 1_000, cluster.directory)
      // It is awaited below.
      sampled?.catch(() => undefined)
    })
    await Promise.all(cluster.nodes.map((node) => node.stop()))
    const cpu = (await sampled) ?? []
    const measured = marksIn(cluster.directory).filter(([, , atUs]) => atUs >= beganUs)
    return { workload, measurement, cpu, ...stageRows(measured) }
  } finally {
    for (const pid of [...pids, ...gateways]) removePerfFiles(pid)
  }
}

function marksIn(directory: string): StageMark[] {
  return readdirSync(directory)
    .filter((name) => name.endsWith(MARKS_SUFFIX))
    .flatMap((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')))
}

/** Of two followers, the one that reaches a stage first counts. */
function stageRows(all: readonly StageMark[]): Pick<Trace, 'acquires' | 'stages'> {
  const byName = new Map<string, Map<Stage, number>>()
  for (const [name, stage, atUs] of all) {
    const times = byName.get(name) ?? new Map<Stage, number>()
    byName.set(name, times.set(stage, Math.min(atUs, times.get(stage) ?? atUs)))
  }
  const complete = [...byName.values()].filter((times) => STAGES.every((stage) => times.has(stage)))
  const row = (stage: string, from: Stage, to: Stage): StageRow => {
    const tookUs = complete
      .map((times) => times.get(to)! - times.get(from)!)
      .filter(Number.isFinite)
      .sort((a, b) => a - b)
    if (tookUs.length === 0) return { stage, p50Us: Number.NaN, p99Us: Number.NaN }
    return { stage, p50Us: quantile(tookUs, 0.5), p99Us: quantile(tookUs, 0.99) }
  }
  const stages = [
    ...STAGES.slice(1).map((stage, k) => row(stage, STAGES[k]!, stage)),
    row('total', 'called', 'promise resolved'),
    row("meanwhile: the leader's write", 'in a log entry', 'leader has synced'),
    row('before: opening the session', 'connects', 'called'),
    row('after: release, or close', 'promise resolved', 'released'),
  ]
  return { acquires: complete.length, stages }
}
