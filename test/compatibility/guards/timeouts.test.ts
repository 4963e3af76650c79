/** With `query_timeout`, pg gives up on a statement and keeps its connection. A rollback that times out behind it is never sent. */
import { after, before, describe, it, mock } from 'node:test'
import { assertSurvivesInterrupts } from '../../support/suites/sql-interrupts.js'
import { DatabaseServer, NO_PGBOUNCER } from './database-server.js'
import { SQL_LIBRARIES } from './sql-libraries.js'

/** It never passes by itself, and tells the timers of pg from all others. */
const TIMEOUT_MS = 987_654

describe('a guard whose statements time out from any step on', { skip: NO_PGBOUNCER }, () => {
  const timers = new Set<() => void>()
  let server: DatabaseServer
  before(async () => {
    server = await DatabaseServer.pgbouncer()
    const { setTimeout: set, clearTimeout: clear } = globalThis
    mock.method(globalThis, 'setTimeout', (action: () => void, ms: number, ...args: []) => {
      if (Number(ms) !== TIMEOUT_MS) return set(action, ms, ...args)
      timers.add(action)
      return action
    })
    mock.method(globalThis, 'clearTimeout', (timer: never) => timers.delete(timer) || clear(timer))
  })
  after(() => server?.[Symbol.asyncDispose]())

  async function stall(call: Promise<unknown>): Promise<void> {
    const firing = setInterval(() => {
      for (const action of [...timers]) if (timers.delete(action)) action()
    }, 1)
    await call.finally(() => clearInterval(firing))
  }

  // Prisma hides its connection, so the guard cannot close it.
  for (const name of ['pg', 'Knex', 'KnexOnDriverPool', 'Drizzle', 'TypeORM', 'PatchedTypeORM'] as const)
    for (const route of ['directUrl', 'url'] as const)
      it(`leaves the pool of ${name} clean ${route === 'url' ? 'behind' : 'without'} PgBouncer`, async () => {
        const database = `${name}_${route}`.toLowerCase()
        await using admin = await SQL_LIBRARIES.pg(server.directUrl)
        await admin.run(`create database ${database}`)
        await assertSurvivesInterrupts(
          name,
          server[route].replace(/\w+$/, `${database}?query_timeout=${TIMEOUT_MS}`),
          stall,
        )
      })
})
