/** The driver of Lockkeeper, in which one acquire at a time gets a name of its own, and marks its stages. */
import { Keeper } from '../../../src/client/keeper.js'
import {
  AcquireRequest,
  AcquireResponse,
  AttachRequest,
  AttachResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { HeldLocks } from '../held-locks.js'
import { ARGUMENTS, type DrivenClient, drive } from '../peers/drivers/drive.js'
import { lockkeeperClient } from '../peers/drivers/lockkeeper-client.js'
import { mark, marks, nowUs, observe, saveMarksAtExit, tracedIn, tracedName } from './marks.js'

const { cycle, workers, rate } = ARGUMENTS
const held = Number(process.env.BENCH_HELD)
const [request, response] =
  cycle === 'unary' ? [AcquireRequest, AcquireResponse] : [AttachRequest, AttachResponse]
/** The traced acquire that is in progress. */
let current: string | undefined
let count = 0
let receivedUs = 0

observe(request, 'encode', () => (writer) => {
  const frame = writer.finish()
  // `finish` has emptied the writer.
  writer.raw(frame)
  mark(tracedIn(frame), 'encoded by the client')
})
observe(response, 'decode', () => {
  receivedUs = nowUs()
})
if (cycle === 'churn')
  observe(Keeper.prototype, 'lock', (name) => {
    if (name === current) mark(current, 'called')
  })
saveMarksAtExit()
const driven = held > 0 ? withHeldLocks(lockkeeperClient()) : lockkeeperClient()
// In other cycles, a name of its own would take a worker out of the competition, or the stages begin elsewhere.
await drive(['own', 'unary', 'churn'].includes(cycle) ? traced(driven) : driven)

function traced<Client>(client: DrivenClient<Client>): DrivenClient<Client> {
  const tracedAcquire = async (connected: Client, worker: number) => {
    const name = tracedName(count++)
    current = name
    try {
      mark(name, cycle === 'churn' ? 'connects' : 'called')
      const release = await client.acquire(connected, name, worker)
      mark(name, 'promise resolved')
      marks.push([name, 'received by the client', receivedUs])
      return () => release().then(() => mark(name, 'released'))
    } finally {
      current = undefined
    }
  }
  return {
    ...client,
    acquire(connected, name, worker) {
      // Neither the first nor the last in the frames that the workers share. At a fixed rate, one worker is too rare.
      const isTraced = rate > 0 ? current === undefined : worker === Math.floor(workers / 2)
      return isTraced ? tracedAcquire(connected, worker) : client.acquire(connected, name, worker)
    },
  }
}

function withHeldLocks(client: DrivenClient<unknown>): DrivenClient<unknown> {
  let locks: HeldLocks
  const cycles: (() => Promise<void>)[] = []
  return {
    ...client,
    async prepare(keepers) {
      locks = new HeldLocks(keepers as Keeper[])
      await locks.growTo(held)
    },
    async acquire(keeper, name, worker) {
      if (name === current) return await client.acquire(keeper, name, worker)
      cycles[worker] ??= locks.cycleOf(worker, workers)
      return cycles[worker]
    },
  }
}
