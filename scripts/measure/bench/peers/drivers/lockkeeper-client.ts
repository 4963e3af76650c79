import assert from 'node:assert/strict'
import { connect, type Keeper } from '../../../../../src/client/index.js'
import { connectAlone } from '../../own-connection.js'
import { ARGUMENTS, type DrivenClient, isReader, TTL_MS } from './drive.js'
import { openIdleSessions } from './idle-sessions.js'
import { UnaryClient } from './unary-client.js'

const { addresses, cycle } = ARGUMENTS
const open = () => connect(addresses, { ttlMs: TTL_MS, label: 'bench' })

const UNARY: DrivenClient<UnaryClient> = {
  connect: () => new UnaryClient(addresses).open(),
  acquire: (client, name, worker) => client.lock(name, worker),
  close: (client) => client.close(),
}

const CHURN: DrivenClient<Keeper> = {
  // This keeper holds the shared connection open.
  connect: open,
  async acquire(_, name) {
    const keeper = await open()
    await keeper.lock(name)
    return () => keeper.close()
  },
  close: (keeper) => keeper.close(),
}

const LIBRARY: DrivenClient<Keeper> = {
  connect: () => connectAlone(addresses, TTL_MS),
  async acquire(keeper, name, worker) {
    const held = await (cycle === 'semaphore'
      ? keeper.semaphore(name, { capacity: 4 }).acquire()
      : keeper.lock(name, isReader(worker) ? { mode: 'shared' } : undefined))
    return async () => assert.equal(await held.release(), 'released')
  },
  close: (keeper) => keeper.close(),
  openIdleSessions: (count, spreadMs) => openIdleSessions(addresses, count, spreadMs),
}

/** The client for the cycle of this run. */
export function lockkeeperClient(): DrivenClient<unknown> {
  if (cycle === 'unary') return UNARY
  return cycle === 'churn' ? CHURN : LIBRARY
}
