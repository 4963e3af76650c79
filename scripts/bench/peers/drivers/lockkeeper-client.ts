import assert from 'node:assert/strict'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { connect, type Keeper } from '../../../../src/client/index.js'
import { connectAlone } from '../../own-connection.js'
import { BareSession, TTL_MS } from './bare-session.js'
import { ARGUMENTS, type DrivenClient, isReader } from './drive.js'
import { openIdleSessions } from './idle-sessions.js'
import { UnaryClient } from './unary-client.js'

const { addresses, cycle } = ARGUMENTS
const open = () => connect(addresses, { ttlMs: TTL_MS, label: 'bench' })

const UNARY: DrivenClient<UnaryClient> = {
  connect: () => new UnaryClient(addresses).open(),
  acquire: (client, name, worker) => client.lock(name, worker),
  close: (client) => client.close(),
}

const BARE_CHURN: DrivenClient<ClientHttp2Session> = {
  connect: async () =>
    connectHttp2(`http://${addresses}`, { settings: { initialWindowSize: 2 ** 24 } }).on(
      'error',
      () => undefined,
    ),
  async acquire(connection, name) {
    const session = await BareSession.holding(connection, name)
    return () => session.close()
  },
  close: async (connection) => connection.close(),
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
  openIdleSessions: (count) => openIdleSessions(addresses.split(','), count),
}

/** The client for the cycle of this run. */
export function lockkeeperClient(): DrivenClient<unknown> {
  if (cycle === 'unary') return UNARY
  if (cycle === 'bare-churn') return BARE_CHURN
  return cycle === 'churn' ? CHURN : LIBRARY
}
