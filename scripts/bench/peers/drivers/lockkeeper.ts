import assert from 'node:assert/strict'
import { connect } from '../../../../src/client/index.js'
import { http2To } from '../../../attack/attached.js'
import { connectAlone } from '../../own-connection.js'
import { BareSession, TTL_MS } from './bare-session.js'
import { ARGUMENTS, drive, isReader } from './drive.js'
import { openIdleSessions } from './idle-sessions.js'
import { UnaryClient } from './unary-client.js'

const { addresses, cycle } = ARGUMENTS

if (cycle === 'unary') {
  await drive({
    connect: () => new UnaryClient(addresses).open(),
    acquire: (client, name, worker) => client.lock(name, worker),
    close: (client) => client.close(),
  })
} else if (cycle === 'bare-churn') {
  await drive({
    connect: async () => http2To(addresses),
    async acquire(connection, name) {
      const session = await BareSession.holding(connection, name)
      return () => session.close()
    },
    close: async (connection) => connection.close(),
  })
} else if (cycle === 'churn') {
  const open = () => connect(addresses, { ttlMs: TTL_MS, label: 'bench' })
  await drive({
    // This keeper holds the shared connection open.
    connect: open,
    async acquire(_, name) {
      const keeper = await open()
      await keeper.lock(name)
      return () => keeper.close()
    },
    close: (keeper) => keeper.close(),
  })
} else {
  await drive({
    connect: () => connectAlone(addresses, TTL_MS),
    async acquire(keeper, name, worker) {
      const held = await (cycle === 'semaphore'
        ? keeper.semaphore(name, { capacity: 4 }).acquire()
        : keeper.lock(name, isReader(worker) ? { mode: 'shared' } : undefined))
      return async () => assert.equal(await held.release(), 'released')
    },
    close: (keeper) => keeper.close(),
    openIdleSessions: (count) => openIdleSessions(addresses.split(','), count),
  })
}
