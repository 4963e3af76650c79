import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { LOST_MS } from '../figures.js'
import type { CycleKind } from '../workloads.js'

/** What the drivers in TypeScript share. `Deployment.driver` has the contract. */
const [addresses = '', cycle = '', ...numbers] = process.argv.slice(2)
const [workers = 0, clients = 0, idleSessions = 0, spreadMs = 0] = numbers.map(Number)

export const ARGUMENTS = { addresses, cycle: cycle as CycleKind }
export const TTL_MS = 10_000

/** For the last cycles, and again for closing. */
const FINISH_MS_MAX = 5_000

export interface DrivenClient<Client> {
  connect(): Promise<Client>
  /** The first half of a cycle. Resolves with the second. */
  acquire(client: Client, name: string, worker: number): Promise<() => Promise<unknown>>
  close(client: Client): Promise<unknown>
  /** Resolves with a function that counts the live ones. */
  openIdleSessions?(count: number, spreadMs: number): Promise<() => number>
}

export function isReader(worker: number): boolean {
  return cycle === 'read-write' && worker % 8 !== 0
}

/** Ends the process when it is done. */
export async function drive<Client>(driven: DrivenClient<Client>): Promise<void> {
  const countLive = await driven.openIdleSessions?.(idleSessions, spreadMs)
  const input = createInterface(process.stdin)[Symbol.asyncIterator]()
  for (let round = await input.next(); !round.done; round = await input.next()) {
    const connected = await Promise.all(Array.from({ length: clients }, driven.connect))
    const { working, times } = await runRound(driven, connected, round.value.split(' ').map(Number))
    console.log(`end ${countLive?.() ?? 0}`)
    await input.next()
    await finish(working)
    // Open sessions make Lockkeeper write to the disk, which would disturb the round of the next service.
    await finish(connected.map(driven.close))
    const lines = []
    for (let k = 0; k < times.length; k += 4)
      if (times[k + 2]! >= 0) lines.push(times.slice(k, k + 4).join(' '))
    console.log([...lines, 'done'].join('\n'))
  }
  process.exit()
}

/** Resolves at the end of the measured time, when the last cycles are still in progress. */
async function runRound<Client>(
  driven: DrivenClient<Client>,
  connected: readonly Client[],
  [rate = 0, warmUpMs = 0, measuredMs = 0]: readonly number[],
): Promise<{ working: Promise<void>[]; times: number[] }> {
  const beginMs = performance.now() + warmUpMs
  const nowMs = (): number => performance.now() - beginMs
  /** Resolves with how late it woke up. */
  const until = async (atMs: number): Promise<number> => {
    while (nowMs() < atMs) await sleep(Math.max(1, atMs - nowMs()))
    return nowMs() - atMs
  }
  // Four numbers for each cycle. Objects would keep the garbage collector busy.
  const times: number[] = []
  const work = async (worker: number): Promise<void> => {
    let name = `${process.pid}/${['hot', 'read-write', 'semaphore'].includes(cycle) ? 'all' : worker}`
    for (let turn = worker; ; turn += workers) {
      const startMs = nowMs()
      const dueMs = rate > 0 ? (turn * 1_000) / rate - warmUpMs : startMs
      if (dueMs >= measuredMs || startMs > measuredMs + LOST_MS) return
      const lateMs = dueMs > startMs ? await until(dueMs) : 0
      try {
        const release = await driven.acquire(connected[worker % clients]!, name, worker)
        const grantedMs = nowMs()
        await release()
        times.push(dueMs, grantedMs, nowMs(), lateMs)
      } catch {
        times.push(dueMs, Number.NaN, nowMs(), lateMs)
        name = `${process.pid}/${worker}/${turn}`
        await sleep(1)
      }
    }
  }
  const working = Array.from({ length: workers }, (_, worker) => work(worker))
  await until(0)
  console.log('begin')
  await until(measuredMs)
  return { working, times }
}

async function finish(tasks: readonly Promise<unknown>[]): Promise<void> {
  await Promise.race([Promise.allSettled(tasks), sleep(FINISH_MS_MAX)])
}
