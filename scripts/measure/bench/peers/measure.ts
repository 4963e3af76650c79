import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { reaper } from '../../../../src/cli/local-cluster/reaper.js'
import { Disk } from '../../../cluster/traced-disk.js'
import type { LoadOptions } from '../load.js'
import { writtenBytes } from './disk-writes.js'
import { type CycleTimes, type Measurement, summarize } from './figures.js'
import { usageOf } from './process-usage.js'
import { readSegments, segmentShareBytes } from './segment-writes.js'
import type { BenchServer, Deployment } from './system.js'
import type { Workload } from './workloads.js'

/** For a driver to connect, and to finish. */
const SPARE_MS = 240_000

export type BenchTimes = Omit<LoadOptions, 'workers'>

/** A warm-up continues while a round beats all earlier ones by this factor. */
const STILL_RISING = 1.05
const EMPTY_ROUNDS_MAX = 50
const WARM_UP_ROUND_MS = 1_000
/** Short, so that hardly more cycles run than were asked for. */
const COUNTED_ROUND_MS = 200

/** The process of a driver. It runs any number of rounds, so that its client stays warm. */
export class RunningDriver implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>
  readonly #ended: Promise<[unknown[], string]>
  #hasLostSessions = false

  /** Clients get the address of the leader, or all addresses if they have idle sessions or lose the leader. */
  constructor(
    [program, ...args]: Deployment['driver'],
    readonly servers: readonly BenchServer[],
    readonly workload: Workload,
  ) {
    const { clients, idleSessions = 0, spreadMs = 0, killsLeader } = workload
    const addresses = (idleSessions || killsLeader ? servers : servers.slice(0, 1)).map(
      ({ address }) => address,
    )
    const load = [addresses, clients, idleSessions, spreadMs]
    this.#child = spawn(program, [...args, ...load.map(String)], { detached: true })
    reaper.watch(this.#child)
    // A driver that has ended is reported when its output is read.
    this.#child.stdin.on('error', () => undefined)
    this.#ended = Promise.all([
      once(this.#child, 'close').catch((error) => [error]),
      text(this.#child.stderr),
    ])
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
  }

  /** Runs at full speed until it has had this many cycles, and has stopped getting faster. */
  async warmUp(cyclesMin: number): Promise<void> {
    for (let [cycles, best, isRising] = [0, 0, false]; cycles < cyclesMin || isRising;) {
      const ofRound = await this.#countCycles(WARM_UP_ROUND_MS)
      isRising = ofRound > STILL_RISING * best
      cycles += ofRound
      best = Math.max(best, ofRound)
    }
  }

  /** Runs at full speed until it has had this many cycles. */
  async runCycles(count: number): Promise<void> {
    for (let cycles = 0; cycles < count;) cycles += await this.#countCycles(COUNTED_ROUND_MS)
  }

  /** Runs one round of a workload that has the clients and idle sessions of this driver. Rejects if the driver fails. */
  async measure(workload: Workload, times: BenchTimes): Promise<Measurement> {
    const { servers } = this
    const pids = [this.#child.pid!, ...servers.map(({ pid }) => pid)]
    using _deadline = this.#killAfter(times.warmUpMs + times.measuredMs + SPARE_MS)
    const { rate = 0, cycle, workers, nameBytes = 0, resultBytes = 8 } = workload
    const round = [rate, times.warmUpMs, times.measuredMs, cycle, workers, nameBytes, resultBytes]
    this.#child.stdin.write(`${round.join(' ')}\n`)
    await this.#nextLine()
    if (workload.killsLeader) process.kill(servers[0]!.pid, 'SIGKILL')
    const { syncMs } = workload
    const slowDisks = syncMs ? await Promise.all(servers.map(({ pid }) => Disk.slow(pid, syncMs))) : []
    const logs = workers === 0 ? servers.flatMap(({ logDirectory }) => logDirectory ?? []) : []
    const [segments, before, writtenBefore] = [readSegments(logs), usageOf(pids), writtenBytes()]
    const liveSessions = Number((await this.#nextLine())[1])
    const usage = { before, after: usageOf(pids), writtenBytes: writtenBytes() - writtenBefore }
    usage.writtenBytes += segmentShareBytes(segments, readSegments(logs))
    for (const disk of slowDisks) await disk.recover()
    this.#hasLostSessions = liveSessions < (workload.idleSessions ?? 0)
    this.#child.stdin.write('\n')
    const cycles: CycleTimes[] = []
    for (let words = await this.#nextLine(); words[0] !== 'done'; words = await this.#nextLine())
      cycles.push([Number(words[0]), Number(words[1]), Number(words[2]), Number(words[3] ?? 0)])
    return summarize({ cycles, liveSessions, ...usage }, workload, times.measuredMs)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _deadline = this.#killAfter(SPARE_MS)
    this.#child.stdin.end()
    const [, errors] = await this.#ended
    if (this.#hasLostSessions) process.stderr.write(errors.split('\n').slice(-4).join('\n'))
  }

  async #countCycles(measuredMs: number): Promise<number> {
    const { rate: _, ...atFullSpeed } = this.workload
    for (let round = 0; round < EMPTY_ROUNDS_MAX; round++) {
      const { cyclesPerSecond } = await this.measure(atFullSpeed, { warmUpMs: 0, measuredMs })
      if (cyclesPerSecond > 0) return (cyclesPerSecond * measuredMs) / 1_000
    }
    throw new Error('no cycle succeeds in the warm-up')
  }

  #killAfter(ms: number): Disposable {
    return setTimeout(() => this.#child.kill('SIGKILL'), ms)
  }

  async #nextLine(): Promise<string[]> {
    const line = await this.#lines.next()
    if (!line.done) return line.value.split(' ')
    const [[code, signal], errors] = await this.#ended
    throw new Error(`the driver ended with ${code ?? signal}:\n${errors.slice(-2_000)}`)
  }
}
