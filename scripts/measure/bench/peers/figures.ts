import { quantile } from '../quantile.js'
import type { ProcessUsage } from './process-usage.js'
import type { Workload } from './workloads.js'

export const WINDOW_MS = 2_000
/** At a fixed rate, a cycle is late or lost if it has not succeeded this long after it was due. */
export const LATE_MS = 100
export const LOST_MS = 1_000
/**
 * A timer can be this late in an idle process, depending on its language, so a cycle's time leaves that out. Any further lateness
 * counts: the driver was busy or had no processor, and a caller of its client would have waited too.
 */
export const TIMER_SLACK_MS = 2
export const LOSS_PERCENT_MAX = 1
/** A count, because a fast machine would be warm long before the end of a round. */
export const FIRST_CYCLES = 1_000
const DAY_MS = 86_400_000

/** A line of a driver. In ms since measuring began; `grantedMs` is NaN if the cycle failed. `lateMs` is the lateness of its timer. */
export type CycleTimes = readonly [dueMs: number, grantedMs: number, endedMs: number, lateMs: number]

export interface DriverRun {
  readonly cycles: readonly CycleTimes[]
  readonly liveSessions: number
  /** Of the driver, the leader, and the followers. */
  readonly before: readonly ProcessUsage[]
  readonly after: readonly ProcessUsage[]
  readonly writtenBytes: number
}

/** One run of one workload. A figure is NaN if it does not apply, or if no cycle succeeded. */
export interface Measurement {
  readonly cyclesPerSecond: number
  /** These cycles took longer than a delayed sync, and so did not run before the disks were slow. */
  readonly slowCycles: number
  /** See `tookMs`. At a fixed rate, a cycle that failed or never ran has taken infinitely long. */
  readonly p50Ms: number
  readonly p99Ms: number
  /** How late the driver's timer woke the workers that were idle. */
  readonly latenessP50Ms: number
  readonly latenessP99Ms: number
  /** Of the `FIRST_CYCLES` of a single worker. */
  readonly firstP50Ms: number
  /** Failed cycles count, too. */
  readonly maxMs: number
  readonly failed: number
  /** The longest time without any grant. After the leader is killed, that is the time until the next one. */
  readonly outageMs: number
  /** From the call that releases a contended lock until the next holder has its grant. */
  readonly handoverP50Ms: number
  readonly handoverP99Ms: number
  /** At a fixed rate: of the cycles that were due. */
  readonly lossPercent: number
  /** At a fixed rate: of the cycles that were due in each window. Those that never ran are late. */
  readonly windows: readonly { readonly failed: number; readonly late: number; readonly p99Ms: number }[]
  readonly liveSessions: number
  /** In percent of a core. */
  readonly leaderCpu: number
  /** The part of `leaderCpu` that Lockkeeper's gateway has used. */
  readonly gatewayCpu: number
  readonly followerCpu: number
  readonly clientCpu: number
  /** The driver's percentage of the CPU time that it and all servers have used. */
  readonly clientShare: number
  readonly leaderMiB: number
  readonly leaderResidentMiB: number
  /** Written to the disk, for each node. */
  readonly gigabytesPerDay: number
}

export function summarize(
  run: DriverRun,
  { cycle, rate, syncMs }: Workload,
  measuredMs: number,
): Measurement {
  const cycles = run.cycles.filter(([dueMs, , endedMs]) => isIn(rate ? dueMs : endedMs, 0, measuredMs))
  const done = cycles.filter(hasSucceeded)
  const due = ((rate ?? Number.NaN) * measuredMs) / 1_000
  const [p50Ms, p99Ms] = p50AndP99(timesOf(done, due))
  const [latenessP50Ms, latenessP99Ms] = p50AndP99(
    cycles.map(([, , , lateMs]) => lateMs).filter((ms) => ms > 0),
  )
  // A worker releases as soon as it has its grant.
  const grants = cycle === 'hot' ? done.map(([, grantedMs]) => grantedMs).sort((a, b) => a - b) : []
  const [handoverP50Ms, handoverP99Ms] = p50AndP99(grants.slice(1).map((atMs, k) => atMs - grants[k]!))
  const [clientCpu = 0, leaderCpu = 0, ...followers] = run.after.map(
    ({ cpuMs }, k) => (Math.max(0, cpuMs - run.before[k]!.cpuMs) / measuredMs) * 100,
  )
  return {
    cyclesPerSecond: (done.length / measuredMs) * 1_000,
    slowCycles: syncMs ? done.length - countWithin(syncMs, done) : Number.NaN,
    p50Ms,
    p99Ms,
    latenessP50Ms,
    latenessP99Ms,
    firstP50Ms: p50AndP99(done.slice(0, FIRST_CYCLES).map(tookMs))[0],
    maxMs: cycles.reduce((max, each) => Math.max(max, tookMs(each)), 0),
    failed: cycles.length - done.length,
    outageMs: outageOf(run.cycles, measuredMs),
    handoverP50Ms,
    handoverP99Ms,
    lossPercent: (100 * (due - countWithin(LOST_MS, done))) / due,
    windows: rate ? windowsOf(cycles, rate, measuredMs) : [],
    liveSessions: run.liveSessions,
    leaderCpu,
    gatewayCpu: ((run.after[1]!.childrenCpuMs - run.before[1]!.childrenCpuMs) / measuredMs) * 100,
    followerCpu: Math.max(0, ...followers),
    clientCpu,
    clientShare: (100 * clientCpu) / followers.reduce((sum, cpu) => sum + cpu, clientCpu + leaderCpu),
    leaderMiB: run.after[1]!.memoryMiB,
    leaderResidentMiB: run.after[1]!.residentMiB,
    gigabytesPerDay: ((run.writtenBytes / (1 + followers.length) / measuredMs) * DAY_MS) / 1e9,
  }
}

/** Whether the service kept all idle sessions, and served the workers, too. */
export function isSustained(
  { idleSessions = 0 }: Workload,
  { liveSessions, lossPercent }: Measurement,
): boolean {
  return liveSessions === idleSessions && lossPercent <= LOSS_PERCENT_MAX
}

function windowsOf(cycles: readonly CycleTimes[], rate: number, measuredMs: number): Measurement['windows'] {
  return Array.from({ length: Math.ceil(measuredMs / WINDOW_MS) }, (_, k) => {
    const [fromMs, toMs] = [k * WINDOW_MS, Math.min((k + 1) * WINDOW_MS, measuredMs)]
    const ran = cycles.filter(([dueMs]) => isIn(dueMs, fromMs, toMs))
    const done = ran.filter(hasSucceeded)
    const failed = ran.length - done.length
    const due = (rate * (toMs - fromMs)) / 1_000
    return {
      failed,
      late: due - failed - countWithin(LATE_MS, done),
      p99Ms: p50AndP99(timesOf(done, due))[1],
    }
  })
}

/** `due`: how many should have been done, or NaN without a fixed rate. */
function timesOf(done: readonly CycleTimes[], due: number): number[] {
  const times = done.map(tookMs)
  while (times.length < Math.floor(due)) times.push(Number.POSITIVE_INFINITY)
  return times
}

function outageOf(cycles: readonly CycleTimes[], measuredMs: number): number {
  const grants = cycles.map(([, grantedMs]) => grantedMs).filter((atMs) => isIn(atMs, 0, measuredMs))
  const times = [0, ...grants.sort((a, b) => a - b), measuredMs]
  return times.reduce((max, atMs, k) => Math.max(max, atMs - (times[k - 1] ?? 0)), 0)
}

function p50AndP99(values: number[]): [number, number] {
  if (values.length === 0) return [Number.NaN, Number.NaN]
  values.sort((a, b) => a - b)
  return [quantile(values, 0.5), quantile(values, 0.99)]
}

function countWithin(limitMs: number, cycles: readonly CycleTimes[]): number {
  return cycles.filter(([dueMs, , endedMs]) => endedMs - dueMs <= limitMs).length
}

function isIn(atMs: number, fromMs: number, toMs: number): boolean {
  return fromMs <= atMs && atMs < toMs
}

function hasSucceeded([, grantedMs]: CycleTimes): boolean {
  return !Number.isNaN(grantedMs)
}

/** Counts from the wake-up if the worker was idle, and from the due time if it was behind. */
function tookMs([dueMs, , endedMs, lateMs]: CycleTimes): number {
  return endedMs - dueMs - Math.min(lateMs, TIMER_SLACK_MS)
}
