// runner: full-only
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describe } from 'node:test'
import { CLIENTS } from '../../scripts/cluster/client-tools.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { postgresStore } from '../compatibility/guards/sql-stores.js'
import { effort } from '../support/full-run.js'
import { type OpenWriter, storeFailuresContract } from '../support/suites/store-failures.js'
import { ClientDriver, type ClientLanguage } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { emptyFolder, NO_TOOLS, shell } from './tools.js'

/** These are names in clients/python/tests/pools.py. */
const PYTHON_POOLS = effort(
  ['Session on psycopg'],
  [
    ...['psycopg', 'psycopg2', 'async psycopg', 'Django', 'Connection on psycopg2', 'Session on psycopg'],
    ...['AsyncConnection on psycopg', 'AsyncSession on asyncpg'],
  ],
)

describe('the SQL guard of every client', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const node = new ProxiedNode()
  const pgxWriter = join(emptyFolder(), 'writer')

  /** A `command` is a driver that knows only `increment`, for a library that the usual driver lacks. */
  const writer =
    (language: ClientLanguage, command?: readonly string[]): OpenWriter =>
    async (url, name) => {
      if (command?.[0] === pgxWriter && !existsSync(pgxWriter))
        await shell('go -C go/pgxguard build -o "$pgxWriter" ./testdata/writer', { pgxWriter })
      const driver = await ClientDriver.connect(language, node.address, { command })
      const token = await driver.call('lock', { name })
      return {
        connections: 1,
        write: () =>
          driver.call('increment', { name, token, url: `${url}?sslmode=disable` }).then(
            () => ({ outcome: 'done' }),
            ({ outcome, message }) => ({ outcome: outcome === 'not done' ? 'notDone' : outcome, message }),
          ),
        [Symbol.asyncDispose]: () => driver[Symbol.asyncDispose](),
      }
    }

  const python = (...args: string[]) =>
    writer('Python', ['python', join(CLIENTS, 'python/tests/writer.py'), ...args])
  describe('with PostgreSQL', () =>
    storeFailuresContract(postgresStore, {
      ...Object.fromEntries(PYTHON_POOLS.map((pool) => [pool, python(pool)])),
      'lib/pq': writer('Go'),
      pgxpool: writer('Go', [pgxWriter, 'pool']),
      HikariCP: writer('Java'),
      'serializable Session': python('Session on psycopg', 'serializable'),
      'serializable pgxpool': writer('Go', [pgxWriter, 'pool', 'serializable']),
      OpenDBFromPool: writer('Go', [pgxWriter, 'shared']),
      ...effort(
        {},
        {
          'database/sql on pgx': writer('Go', [pgxWriter, 'sql']),
          'serializable OpenDBFromPool': writer('Go', [pgxWriter, 'shared', 'serializable']),
          'serializable AsyncSession': python('AsyncSession on asyncpg', 'serializable'),
        },
      ),
    }))
})
