// runner: full-only
/**
 * Each worker repeats: lock "counter", read the row, write it back plus one, unlock. Both statements pass the SQL fence. It
 * prints "added", or "stale" if its write was refused. After SIGUSR2 it freezes itself between the read and the write.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import pg from 'pg'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { DatabaseServer, NO_POSTGRES } from '../guards/database-server.js'
import { buildGo, NO_GO, needsModules, PYTHON, programPath } from './programs.js'

const WAIT_MS = 30_000

async function allAdd(workers: readonly Program[]): Promise<void> {
  await Promise.all(workers.map((worker) => worker.line(/^added$/, worker.lines.length)))
}

it('one queue, three protocols: no update is lost while nodes are killed and workers are frozen', {
  skip: NO_GO || NO_POSTGRES || needsModules('redis', 'psycopg2'),
}, async (t) => {
  await using cluster = await LocalCluster.start({ hasRedis: true })
  await using database = await DatabaseServer.postgres()
  const pool = new pg.Pool({ connectionString: database.url })
  await using _ = { [Symbol.asyncDispose]: () => pool.end() }
  await pool.query(readFileSync('clients/sql/postgres.sql', 'utf8'))
  await pool.query(`
    create table counter as select 0 as count;
    create table updates (count int, token bigint, language text)`)
  const inGo = await buildGo(programPath('worker.go'), cluster.directory)
  const inTypeScript = fileURLToPath(new URL('./programs/worker.js', import.meta.url))
  await using go = new Program(inGo, [cluster.addresses, database.url])
  await using python = new Program(PYTHON, [
    programPath('worker.py'),
    cluster.redisAddresses.join(),
    database.url,
  ])
  await using typescript = new Program(process.execPath, [inTypeScript, cluster.addresses, database.url])
  const workers = [go, python, typescript]
  await allAdd(workers)

  for (const worker of workers) {
    worker.signal('SIGUSR2')
    await worker.line(/^frozen$/)
    const from = worker.lines.length
    const leader = await cluster.leader()
    await leader.kill()
    // They get the lock only when the TTL of the frozen one is over.
    await allAdd(workers.filter((other) => other !== worker))
    worker.signal('SIGCONT')
    assert.equal((await worker.line(/./, from)).text, 'stale')
    await leader.start()
    await allAdd(workers)
  }

  // A waiter is frozen until its lease is over, and wakes up while a later client holds the lock. Its recipe would go on.
  await using keeper = await connect(cluster.addresses)
  for (const other of [python, typescript]) await other[Symbol.asyncDispose]()
  const held = await keeper.lock('counter')
  const untilWaiters = (count: number) =>
    eventually(
      `${count} waiters`,
      WAIT_MS,
      async () => (await keeper.get('counter')).waiters.length === count || undefined,
    )
  await untilWaiters(1)
  go.signal('SIGSTOP')
  await untilWaiters(0)
  await held.release()
  await using next = new Program(inGo, [cluster.addresses, database.url])
  await allAdd([next])
  next.signal('SIGUSR2')
  await next.line(/^frozen$/)
  const from = go.lines.length
  go.signal('SIGCONT')
  assert.match((await go.line(/./, from)).text, /the lock was not granted|lease not found/)
  for (const worker of [go, next]) await worker[Symbol.asyncDispose]()

  const { rows } = await pool.query(
    'select count, token::float, language, (table counter) as total from updates order by token',
  )
  t.diagnostic(`${rows.length} updates`)
  assert.deepEqual(
    rows.map(({ count }) => count),
    rows.map((_, k) => k + 1),
  )
  assert.equal(rows[0].total, rows.length)
  assert.equal(new Set(rows.map(({ token }) => token)).size, rows.length)
  assert.deepEqual(new Set(rows.map(({ language }) => language)), new Set(['go', 'python', 'typescript']))
  const acknowledged = [...workers, next].flatMap(({ lines }) => lines.filter(({ text }) => text === 'added'))
  assert.ok(acknowledged.length <= rows.length)
})
