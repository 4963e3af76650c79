/** Measures what a user waits for: a lock, a transaction that reads and writes a row, and the release. */
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import type pg from 'pg'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { postgresGuard } from '../../../src/client/guards/index.js'
import type { Keeper } from '../../../src/client/index.js'
import { version } from '../../../src/platform/version.js'
import { type LoadOptions, runLoad, withKeepers } from './load.js'
import { postgres } from './peers/systems/postgres.js'

export const FENCE_WAYS = ['none', 'procedure', 'guard', 'advisory'] as const
export type FenceWay = (typeof FENCE_WAYS)[number]

export interface FenceTimes {
  readonly rounds: number
  readonly measuredMs: number
  /** Each way runs for this long before the first round. */
  readonly warmUpMs: number
}

export interface FenceFigures {
  readonly releases: readonly string[]
  readonly cores: number
  /** A round has the transactions per second of each way. */
  readonly loads: readonly { workers: number; rounds: Record<FenceWay, number>[] }[]
}

/** The page on performance states these settings. */
export const FENCE_TIMES: FenceTimes = { rounds: 5, measuredMs: 3_000, warmUpMs: 5_000 }
const WORKERS = [1, 32]
const WORKERS_MAX = Math.max(...WORKERS)
/** In each turn, the workers fall out of step during this time. */
const SETTLE_MS = 200

type Payment = (name: string, account: number) => Promise<unknown>

/** Rejects if a transaction has failed. */
export async function measureFences({ rounds, measuredMs, warmUpMs }: FenceTimes): Promise<FenceFigures> {
  await using cluster = await LocalCluster.start()
  await using database = await postgres.start((address) => address)
  const [server] = await database.servers()
  const pool = await poolWithAccounts(server!.address)
  await using _ = { [Symbol.asyncDispose]: () => pool.end() }
  const { rows } = await pool.query(`select split_part(current_setting('server_version'), ' ', 1) as release`)
  const releases = [
    `Lockkeeper ${version} on Node.js ${process.versions.node}`,
    `PostgreSQL ${rows[0].release}`,
  ]

  return await withKeepers(cluster.addresses, 1, async ([keeper]) => {
    const payments = paymentsWith(keeper!, pool)
    await takeTurns(payments, { workers: WORKERS_MAX, warmUpMs: 0, measuredMs: warmUpMs })
    const loads = WORKERS.map((workers) => ({ workers, rounds: [] as Record<FenceWay, number>[] }))
    for (let round = 0; round < rounds; round++)
      for (const { workers, rounds } of loads)
        rounds.push(await takeTurns(payments, { workers, warmUpMs: SETTLE_MS, measuredMs }))
    return { releases, cores: availableParallelism(), loads }
  })
}

async function poolWithAccounts(address: string): Promise<pg.Pool> {
  const { Pool } = await import('pg')
  const connectionString = `postgres://postgres@${address}/postgres`
  // Connections must outlive the turns that do not need them. They can notice the end of the server.
  const pool = new Pool({ connectionString, max: WORKERS_MAX, idleTimeoutMillis: 0 }).on(
    'error',
    () => undefined,
  )
  await pool.query(readFileSync('clients/sql/postgres.sql', 'utf8'))
  await pool.query(`create table accounts (id int primary key, balance bigint not null);
    insert into accounts select id, 0 from generate_series(0, ${WORKERS_MAX}) as id`)
  return pool
}

async function takeTurns(
  payments: Record<FenceWay, Payment>,
  load: LoadOptions,
): Promise<Record<FenceWay, number>> {
  const rates = {} as Record<FenceWay, number>
  for (const way of FENCE_WAYS) {
    const { figures } = await runLoad(load, (worker) => async () => {
      await payments[way](`accounts/${worker}`, worker)
    })
    if (figures.failed > 0) throw new Error(`${figures.failed} transactions of the way "${way}" have failed`)
    rates[way] = figures.cyclesPerSecond
  }
  return rates
}

function paymentsWith(keeper: Keeper, pool: pg.Pool): Record<FenceWay, Payment> {
  const guard = postgresGuard(pool)
  async function transaction(account: number, first?: pg.QueryConfig): Promise<void> {
    const client = await pool.connect()
    try {
      await client.query('begin')
      if (first !== undefined) await client.query(first)
      await withdraw(client, account)
      await client.query('commit')
    } catch (error) {
      client.release(true)
      throw error
    }
    client.release()
  }
  return {
    none: (name, account) => keeper.withLock(name, () => transaction(account)),
    procedure: (name, account) =>
      keeper.withLock(name, ({ token }) =>
        transaction(account, { text: 'call lockkeeper_fence($1, $2)', values: [name, token] }),
      ),
    guard: (name, account) =>
      keeper.withLock(name, (lock) => guard.transaction(lock, (tx) => withdraw(tx, account))),
    advisory: (name, account) =>
      transaction(account, { text: 'select pg_advisory_xact_lock(hashtextextended($1, 0))', values: [name] }),
  }
}

async function withdraw(client: pg.PoolClient, account: number): Promise<void> {
  const { rows } = await client.query('select balance from accounts where id = $1', [account])
  await client.query('update accounts set balance = $1 where id = $2', [rows[0].balance - 10, account])
}
