import assert from 'node:assert/strict'
import { connect, type Keeper } from '../../../../src/client/index.js'
import { ARGUMENTS, drive } from './drive.js'

const { addresses, cycle, idleSessions } = ARGUMENTS
const open = () => connect(addresses, { ttlMs: 10_000, label: 'bench' })

async function runCycle(keeper: Keeper, name: string, isShared: boolean): Promise<void> {
  if (cycle === 'churn') {
    await using own = await open()
    await own.lock(name)
    return
  }
  const held = await (cycle === 'semaphore'
    ? keeper.semaphore(name, { capacity: 4 }).acquire()
    : keeper.lock(name, isShared ? { mode: 'shared' } : undefined))
  assert.equal(await held.release(), 'released')
}

const idle = []
while (idle.length < idleSessions) {
  const keeper = await open()
  const name: string = `${process.pid}/idle/${idle.length}`
  idle.push({ keeper, lock: await keeper.lock(name) })
}
await drive(open, runCycle, (keeper) => keeper.close())
assert.ok(
  idle.every(({ lock }) => lock.state !== 'lost'),
  'an idle session was lost',
)
await Promise.all(idle.map(({ keeper }) => keeper.close()))
