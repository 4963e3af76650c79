// runner: full-only
import { describe } from 'node:test'
import { Cluster, Redis } from 'ioredis'
import { createClient, createCluster } from 'redis'
import { RedisGuard, type SendToRedis } from '../../../src/client/guards/index.js'
import { outcomeOf } from '../../../src/client/index.js'
import { effort } from '../../support/full-run.js'
import { blocksOf } from '../../support/pages.js'
import {
  type CounterWriter,
  type OpenWriter,
  storeFailuresContract,
} from '../../support/suites/store-failures.js'
import { NO_MARIADB, NO_POSTGRES, NO_REDIS } from './database-server.js'
import { claim } from './frozen-holder.js'
import { redisStore } from './redis-stores.js'
import { SQL_LIBRARIES, type SqlLibraryName } from './sql-libraries.js'
import { mariadbStore, postgresStore } from './sql-stores.js'

const ORMS = effort<SqlLibraryName[]>([], ['Knex', 'KnexOnDriverPool', 'Drizzle', 'Prisma', 'TypeORM'])
const ignore = (): void => undefined

/** @param reconnect the remedy of the manual for a read-only error */
function writerOf(
  connections: number,
  write: () => Promise<unknown>,
  close: () => unknown,
  reconnect?: () => unknown,
): CounterWriter {
  return {
    connections,
    write: () =>
      write().then(
        () => ({ outcome: 'done' }),
        async (error) => {
          if (/read.?only|hot standby/i.test(error.message)) await reconnect?.()
          return { outcome: outcomeOf(error), message: error.message }
        },
      ),
    [Symbol.asyncDispose]: async () => void (await close()),
  }
}

function sqlWriters(
  names: readonly SqlLibraryName[],
  isolation?: 'serializable',
): Record<string, OpenWriter> {
  const open =
    (kind: SqlLibraryName): OpenWriter =>
    async (url, name) => {
      const library = await SQL_LIBRARIES[kind](url, { poolSize: 3, useTextProtocol: true })
      const [guard, held] = [library.guard(isolation && { isolation }), claim(1, [name])]
      const sql = `update counters set n = n + 1 where name = '${name}'`
      const close = () => library[Symbol.asyncDispose]()
      // Prisma connects again after `$disconnect()`.
      return writerOf(
        3,
        () => guard.transaction(held, (run) => run(sql)),
        close,
        kind === 'Prisma' ? close : undefined,
      )
    }
  return Object.fromEntries(names.map((kind) => [isolation ? `${isolation} ${kind}` : kind, open(kind)]))
}

function redisWriter(name: string, send: SendToRedis, close: () => unknown, reconnect?: () => unknown) {
  const guard = new RedisGuard(send)
  return writerOf(1, () => guard.call(claim(1, [`{${name}}`]), 'incr', `{${name}}`), close, reconnect)
}

/** Returns the options with which the manual creates a client of ioredis. */
function ioredisOfPage(): object {
  const { code } = blocksOf('docs/use/fencing-stores.md').find(({ code }) => code.includes('new Redis('))!
  function optionsOf(_: unknown, options: object): object {
    return options
  }
  return new Function('Redis', 'url', `${code.replace(/^import .*/, '')} return redis`)(optionsOf)
}

/** A node of Redis Cluster announces its own address, which clients must map to that of the relay. */
function through(relayUrl: string, nodeUrl: string) {
  return { [new URL(nodeUrl).host]: { host: '127.0.0.1', port: Number(new URL(relayUrl).port) } }
}

describe('a guard for', { concurrency: true, timeout: 300_000 }, () => {
  describe('PostgreSQL', { skip: NO_POSTGRES, concurrency: 1 }, () =>
    storeFailuresContract(postgresStore, {
      ...sqlWriters(['pg', ...ORMS]),
      ...sqlWriters(['pg', ...ORMS], 'serializable'),
    }),
  )

  describe('MariaDB', { skip: NO_MARIADB, concurrency: 1 }, () =>
    storeFailuresContract(mariadbStore, sqlWriters(['mysql2', ...ORMS])),
  )

  describe('Redis', { skip: NO_REDIS, concurrency: 1 }, () =>
    storeFailuresContract(() => redisStore(false), {
      async ioredis(url, name) {
        const redis = new Redis(url, ioredisOfPage()).on('error', ignore)
        return redisWriter(
          name,
          (args) => redis.call(...args),
          () => redis.disconnect(),
        )
      },
      async 'node-redis'(url, name) {
        const redis = await createClient({ url }).on('error', ignore).connect()
        const reconnect = async (): Promise<void> => {
          redis.destroy()
          await redis.connect()
        }
        return redisWriter(
          name,
          (args) => redis.sendCommand(args),
          () => redis.destroy(),
          reconnect,
        )
      },
    }),
  )

  describe('Redis Cluster', { skip: NO_REDIS, concurrency: 1 }, () =>
    storeFailuresContract(() => redisStore(true), {
      async ioredis(url, name, store) {
        const options = { natMap: through(url, store.url) }
        const cluster = new Cluster([url], options).on('error', ignore)
        return redisWriter(
          name,
          (args) => cluster.call(...args),
          () => cluster.disconnect(),
        )
      },
      async 'node-redis'(url, name, store) {
        const cluster = createCluster({ rootNodes: [{ url }], nodeAddressMap: through(url, store.url) })
        await cluster.on('error', ignore).connect()
        return redisWriter(
          name,
          (args) => cluster.sendCommand(args[3], false, args),
          () => cluster.destroy(),
        )
      },
    }),
  )
})
