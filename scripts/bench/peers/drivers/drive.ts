import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CycleKind } from '../workloads.js'

/** What the drivers in TypeScript share. `Deployment.driver` has the contract. */
const [addresses = '', cycle, ...numbers] = process.argv.slice(2)
const [workers = 0, clients = 0, idleSessions = 0, warmUpMs, measuredMs] = numbers.map(Number)

export const ARGUMENTS = { addresses, cycle: cycle as CycleKind, idleSessions }

/** Runs one cycle, with the client of this worker. */
type Cycle<Client> = (client: Client, name: string, isShared: boolean) => Promise<unknown>

export async function drive<Client>(
  connect: () => Promise<Client>,
  runCycle: Cycle<Client>,
  close: (client: Client) => Promise<unknown>,
): Promise<void> {
  const connected = await Promise.all(Array.from({ length: clients }, connect))
  const tookMs: number[] = []
  let isOver = false
  const work = async (worker: number): Promise<void> => {
    const isShared = cycle === 'read-write' && worker % 8 !== 0
    let name = `${process.pid}/${cycle === 'own' || cycle === 'churn' ? worker : 'all'}`
    while (!isOver) {
      const beganMs = performance.now()
      try {
        await runCycle(connected[worker % clients]!, name, isShared)
        tookMs.push(performance.now() - beganMs)
      } catch {
        tookMs.push(beganMs - performance.now())
        name = `${process.pid}/${worker}/${tookMs.length}`
        await sleep(1)
      }
    }
  }
  const working = Array.from({ length: workers }, (_, worker) => work(worker))
  await sleep(warmUpMs)
  const first = tookMs.length
  console.log('begin')
  await sleep(measuredMs)
  const measured = tookMs.slice(first)
  console.log('end')
  isOver = true
  await Promise.all([text(process.stdin), ...working])
  if (measured.length > 0) console.log(measured.join('\n'))
  await Promise.all(connected.map(close))
}
