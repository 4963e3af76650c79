import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'
import type { LoadOptions } from '../load.js'
import { type CycleTimes, type Measurement, summarize } from './figures.js'
import { type ProcessUsage, usageOf } from './process-usage.js'
import type { Deployment } from './system.js'
import type { Workload } from './workloads.js'

/** For a driver to connect, and to finish. */
const SPARE_MS = 240_000

export type BenchTimes = Omit<LoadOptions, 'workers'>

/**
 * Clients get the address of the leader, or all addresses for a workload at a fixed rate. `onBegin` is called after the
 * warm-up, with the processes of the driver, the leader and the followers. Rejects if the driver fails.
 */
export async function measure(
  deployment: Deployment,
  workload: Workload,
  times: BenchTimes,
  onBegin?: (pids: number[]) => void,
): Promise<Measurement> {
  const { cycle, workers, clients, idleSessions = 0, rate, killsLeader = false } = workload
  const { warmUpMs, measuredMs } = times
  const servers = await deployment.servers()
  const addresses = (rate === undefined ? servers.slice(0, 1) : servers).map(({ address }) => address)
  const [program, ...args] = deployment.driver
  args.push(
    ...[addresses, cycle, workers, clients, idleSessions, rate ?? 0, warmUpMs, measuredMs].map(String),
  )
  const driver = spawn(program, args, {
    timeout: warmUpMs + measuredMs + SPARE_MS,
    killSignal: 'SIGKILL',
    detached: true,
  })
  reaper.watch(driver)
  const ended = Promise.all([once(driver, 'close'), text(driver.stderr)])
  const usages: ProcessUsage[][] = []
  const cycles: CycleTimes[] = []
  let liveSessions = 0
  createInterface(driver.stdout).on('line', (line) => {
    const [first, second, third] = line.split(' ')
    if (first !== 'begin' && first !== 'end')
      return void cycles.push([Number(first), Number(second), Number(third)])
    const pids = [driver.pid!, ...servers.map(({ pid }) => pid)]
    usages.push(usageOf(pids))
    if (first === 'begin') onBegin?.(pids)
    if (first === 'end') {
      liveSessions = Number(second)
      driver.stdin.end()
    } else if (killsLeader) process.kill(servers[0]!.pid, 'SIGKILL')
  })
  const [[code, signal], errors] = await ended
  if (code !== 0) throw new Error(`the driver ended with ${code ?? signal}:\n${errors.slice(-2_000)}`)
  if (liveSessions < idleSessions) process.stderr.write(errors.split('\n').slice(-4).join('\n'))
  return summarize({ cycles, liveSessions, before: usages[0]!, after: usages[1]! }, workload, measuredMs)
}
