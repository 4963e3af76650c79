import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { LOST_MS } from '../figures.js'
import { type CycleKind, FIXTURE } from '../workloads.js'

/** What the drivers in TypeScript share. `Deployment.driver` has the contract. */
const [addresses = '', ...numbers] = process.argv.slice(2)
const [clients = 0, idleSessions = 0, spreadMs = 0] = numbers.map(Number)

export const ADDRESSES = addresses
export const TTL_MS = 10_000

/** For the last cycles, and again for closing. */
const FINISH_MS_MAX = 5_000

export interface DriverRound {
  readonly rate: number
  readonly warmUpMs: number
  readonly measuredMs: number
  readonly cycle: CycleKind
  readonly workers: number
  readonly nameBytes: number
  /** The work of `once` returns this. */
  readonly result: string
}

type SecondHalf = () => Promise<unknown>

export interface DrivenClient<Client> {
  connect(round: DriverRound): Promise<Client>
  /** The first half of a cycle. Resolves with the second, if there is one. */
  acquire(client: Client, name: string, worker: number, round: DriverRound): Promise<SecondHalf | undefined>
  close(client: Client): Promise<unknown>
  /** Hosts `SCHEDULE` until the result is disposed. */
  schedule?(client: Client, onRun: (due: Date) => void): AsyncDisposable
  /** Resolves with a function that counts the live ones. */
  openIdleSessions?(count: number, spreadMs: number): Promise<() => number>
}

let keys = 0

export function isReader(worker: number, { cycle }: DriverRound): boolean {
  return cycle === 'read-write' && worker % 8 !== 0
}

export function newKey(name: string): string {
  return `${name}/${++keys}`
}

/** Ends the process when it is done. */
export async function drive<Client>(driven: DrivenClient<Client>): Promise<void> {
  const countLive = await driven.openIdleSessions?.(idleSessions, spreadMs)
  const input = createInterface(process.stdin)[Symbol.asyncIterator]()
  for (let line = await input.next(); !line.done; line = await input.next()) {
    const round = parseRound(line.value.split(' '))
    const connected = await Promise.all(Array.from({ length: clients }, () => driven.connect(round)))
    const { working, times } = await runRound(driven, connected, round)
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

function parseRound(words: readonly string[]): DriverRound {
  const [rate = 0, warmUpMs = 0, measuredMs = 0, , workers = 0, nameBytes = 0, resultBytes = 0] =
    words.map(Number)
  const cycle = words[3] as CycleKind
  return { rate, warmUpMs, measuredMs, cycle, workers, nameBytes, result: 'r'.repeat(resultBytes) }
}

function nameOf(worker: number, { cycle, nameBytes }: DriverRound): string {
  if (cycle === 'read') return FIXTURE.name
  if (cycle === 'list') return FIXTURE.prefix
  const isShared = ['hot', 'read-write', 'semaphore'].includes(cycle)
  return `${process.pid}/${isShared ? cycle : worker}`.padStart(nameBytes, 'n')
}

/** Resolves at the end of the measured time, when the last cycles are still in progress. */
async function runRound<Client>(
  driven: DrivenClient<Client>,
  connected: readonly Client[],
  round: DriverRound,
): Promise<{ working: Promise<void>[]; times: number[] }> {
  const { rate, warmUpMs, measuredMs, workers } = round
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
    let name = nameOf(worker, round)
    for (let turn = worker; ; turn += workers) {
      const startMs = nowMs()
      const dueMs = rate > 0 ? (turn * 1_000) / rate - warmUpMs : startMs
      if (dueMs >= measuredMs || startMs > measuredMs + LOST_MS) return
      const lateMs = dueMs > startMs ? await until(dueMs) : 0
      try {
        const release = await driven.acquire(connected[worker % clients]!, name, worker, round)
        const grantedMs = nowMs()
        await release?.()
        times.push(dueMs, grantedMs, nowMs(), lateMs)
      } catch {
        times.push(dueMs, Number.NaN, nowMs(), lateMs)
        name = `${process.pid}/${worker}/${turn}`
        await sleep(1)
      }
    }
  }
  const host = async (worker: number): Promise<void> => {
    await using _schedule = driven.schedule!(connected[worker % clients]!, (due) => {
      const calledMs = nowMs()
      times.push(calledMs - (Date.now() - due.getTime()), calledMs, calledMs, 0)
    })
    await until(measuredMs)
  }
  const task = round.cycle === 'schedule' ? host : work
  const working = Array.from({ length: workers }, (_, worker) => task(worker))
  await until(0)
  console.log('begin')
  await until(measuredMs)
  return { working, times }
}

async function finish(tasks: readonly Promise<unknown>[]): Promise<void> {
  await Promise.race([Promise.allSettled(tasks), sleep(FINISH_MS_MAX)])
}
