import assert from 'node:assert/strict'
import { connect, type Held, type Keeper, type LeaderEvent } from '../../../../../src/client/index.js'
import { connectAlone } from '../../own-connection.js'
import { FIXTURE, RESULT_TTL_MS, SCHEDULE } from '../workloads.js'
import { ADDRESSES, type DriverRound, drive, isReader, newKey, TTL_MS } from './drive.js'
import { openIdleSessions } from './idle-sessions.js'

const open = () => connect(ADDRESSES, { ttlMs: TTL_MS, label: 'bench' })
/** The observers of this round, by name. They end with its keepers. */
const observers = new Map<string, AsyncGenerator<LeaderEvent, void>>()

function acquire(keeper: Keeper, name: string, worker: number, round: DriverRound): Promise<Held> {
  switch (round.cycle) {
    case 'semaphore':
      return keeper.semaphore(name, { capacity: 4 }).acquire()
    case 'election':
      return keeper.election(name).campaign('value')
    case 'watch':
      return campaignAndObserve(keeper, name)
    default:
      return keeper.lock(name, isReader(worker, round) ? { mode: 'shared' } : undefined)
  }
}

async function campaignAndObserve(keeper: Keeper, name: string): Promise<Held> {
  const election = keeper.election(name)
  const leadership = await election.campaign('value')
  const observer = observers.get(name) ?? election.observe()
  observers.set(name, observer)
  for (;;) {
    const { value, done } = await observer.next()
    assert.ok(!done)
    if (value.leader?.token === leadership.token) return leadership
  }
}

async function countNames(keeper: Keeper, prefix: string): Promise<number> {
  let count = 0
  for await (const _ of keeper.list(prefix)) count++
  return count
}

await drive({
  connect({ cycle }) {
    observers.clear()
    // For `churn`, this keeper holds the shared connection open.
    return cycle === 'churn' ? open() : connectAlone(ADDRESSES, TTL_MS)
  },
  async acquire(keeper, name, worker, round) {
    switch (round.cycle) {
      case 'churn': {
        const own = await open()
        await own.lock(name)
        return () => own.close({ waitFor: 'work' })
      }
      case 'once':
        return void (await keeper.once(newKey(name), () => round.result, { ttl: `${RESULT_TTL_MS}ms` }))
      case 'read':
        return void assert.ok(await keeper.election(name).leader())
      case 'list':
        return void assert.equal(await countNames(keeper, name), FIXTURE.count)
      default: {
        const held = await acquire(keeper, name, worker, round)
        return async () => assert.equal(await held.release(), 'released')
      }
    }
  },
  close: (keeper) => keeper.close({ waitFor: 'work' }),
  schedule: (keeper, onRun) =>
    keeper.schedule(SCHEDULE.name, { cron: SCHEDULE.cron, onError: console.error }, ({ due }) => onRun(due!)),
  openIdleSessions: (count, spreadMs) => openIdleSessions(ADDRESSES, count, spreadMs),
})
