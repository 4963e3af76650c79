import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'
import type { LoadOptions } from '../load.js'
import { quantile } from '../quantile.js'
import { type ProcessUsage, usageOf } from './process-usage.js'
import type { Deployment } from './system.js'
import type { Workload } from './workloads.js'

/** For a driver to connect, and to finish. */
const SPARE_MS = 120_000

export type BenchTimes = Omit<LoadOptions, 'workers'>

/** One run of one workload. */
export interface Measurement {
  readonly cyclesPerSecond: number
  /** Of a cycle. */
  readonly p50Ms: number
  readonly p99Ms: number
  /** Failed cycles count, too. */
  readonly maxMs: number
  readonly failed: number
  /** For 1,000 cycles. */
  readonly leaderCpuMs: number
  readonly followerCpuMs: number
  readonly clientCpuMs: number
  readonly leaderMiB: number
}

/** Clients are connected to the leader, unless it is going to be killed. Rejects if the driver fails. */
export async function measure(
  deployment: Deployment,
  workload: Workload,
  times: BenchTimes,
): Promise<Measurement> {
  const { cycle, workers, clients, idleSessions = 0, killsLeader = false } = workload
  const { warmUpMs, measuredMs } = times
  const servers = await deployment.servers()
  const addresses = (killsLeader ? servers : servers.slice(0, 1)).map(({ address }) => address)
  const [program, ...args] = deployment.driver
  args.push(...[addresses, cycle, workers, clients, idleSessions, warmUpMs, measuredMs].map(String))
  const driver = spawn(program, args, { timeout: warmUpMs + measuredMs + SPARE_MS, detached: true })
  reaper.watch(driver)
  const ended = Promise.all([once(driver, 'close'), text(driver.stderr)])
  const usages: ProcessUsage[][] = []
  const tookMs: number[] = []
  createInterface(driver.stdout).on('line', (line) => {
    if (line !== 'begin' && line !== 'end') return void tookMs.push(Number(line))
    usages.push(usageOf([driver.pid!, ...servers.map(({ pid }) => pid)]))
    if (line === 'end') driver.stdin.end()
    else if (killsLeader) process.kill(servers[0]!.pid, 'SIGKILL')
  })
  const [[code, signal], errors] = await ended
  if (code !== 0) throw new Error(`the driver ended with ${code ?? signal}:\n${errors.slice(-2_000)}`)
  return summarize(tookMs, usages[0]!, usages[1]!, measuredMs)
}

/** `before`, `after`: of the driver, the leader, and the followers. */
function summarize(
  tookMs: readonly number[],
  before: readonly ProcessUsage[],
  after: readonly ProcessUsage[],
  measuredMs: number,
): Measurement {
  const done = tookMs.filter((ms) => ms > 0).sort((a, b) => a - b)
  const [clientCpuMs = 0, leaderCpuMs = 0, ...followers] = after.map(
    ({ cpuMs }, k) => (Math.max(0, cpuMs - before[k]!.cpuMs) / done.length) * 1_000,
  )
  return {
    cyclesPerSecond: (done.length / measuredMs) * 1_000,
    p50Ms: quantile(done, 0.5),
    p99Ms: quantile(done, 0.99),
    maxMs: tookMs.reduce((max, ms) => Math.max(max, Math.abs(ms)), 0),
    failed: tookMs.length - done.length,
    leaderCpuMs,
    followerCpuMs: Math.max(0, ...followers),
    clientCpuMs,
    leaderMiB: after[1]!.memoryMiB,
  }
}
