import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { LEFT_TO_FULL_RUN } from '../../support/full-run.js'
import { PageProject } from '../../support/page-project.js'
import { blocksOf } from '../../support/pages.js'
import { Served } from '../../unit/client/served.js'
import { DatabaseServer, NO_MARIADB, NO_POSTGRES, NO_REDIS, NO_S3 } from './database-server.js'
import { SQL_LIBRARIES } from './sql-libraries.js'

// The tests in ../sql run the page on the procedure.
const PAGES = ['docs/use/guards.md', 'docs/use/fencing-stores.md', 'docs/use/idempotency.md']
const BLOCKS = PAGES.flatMap((page) => blocksOf(page)).map(({ code }) => code)
const unused = new Set(BLOCKS)

/** The one block of the pages that has this text. */
function block(text: string): string {
  const found = BLOCKS.filter((code) => code.includes(text))
  assert.equal(found.length, 1, `the pages on guards must have one block with: ${text}`)
  unused.delete(found[0]!)
  return found[0]!
}

const ACCOUNTS = block('create table accounts')
const MIGRATION = block('create table lockkeeper_fences')
const PAYMENTS = block('// payments.mjs')
const JOB = block('// job.mjs')
const PROOF = block('// proof.mjs')
// postgres.test.ts runs this one, with two roles.
block('refunds.lockkeeper_fences')
// ../deployments/programs.test.ts runs this one.
block('bullmqProcessor')

/** What all examples take for granted. */
const PRELUDE = `
  import assert from 'node:assert/strict'
  import { once } from 'node:events'
  import { connect } from 'lockkeeper'
  const keeper = await connect(process.env.LOCKKEEPER_ADDRESSES, { ttlMs: 60_000 })
  const lock = await keeper.lock('accounts/7', { steal: true })
  async function listen(app) {
    const server = app.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return 'http://127.0.0.1:' + server.address().port
  }`

/** In the gate, s3.test.ts runs the recipe for object storage. */
const SKIPS = { mariadb: NO_MARIADB, redis: NO_REDIS, s3: NO_S3 || LEFT_TO_FULL_RUN }

/** Each is a program around blocks of the page. Its `server` is at SERVER_URL. */
const EXAMPLES: Record<string, { readonly server?: keyof typeof SKIPS; readonly code: string }> = {
  MySQL: {
    server: 'mariadb',
    code: `
      process.env.MYSQL_URL = process.env.SERVER_URL
      const own = createPool({ uri: process.env.MYSQL_URL, multipleStatements: true })
      await own.query(\`${ACCOUNTS}\`)
      ${block('mysqlGuard')}
      assert.deepEqual((await own.query('select balance from accounts'))[0], [{ balance: 990 }])`,
  },
  SQLite: {
    code: `
      new Database('shop.db').exec(\`${ACCOUNTS}\`)
      ${block('sqliteGuard')}
      assert.deepEqual(database.prepare('select balance from accounts').all(), [{ balance: 990 }])`,
  },
  'a single row': {
    code: `
      import { pool } from './payments.mjs'
      const db = await pool.connect()
      await db.query("create temporary table orders as select 42 as id, 'open' as state, 0 as fence")
      const update = \`${block('update orders').replaceAll(':token', '$$1')}\`
      for (const [token, rows] of [[7, 1], [7, 1], [6, 0]])
        assert.equal((await db.query(update, [token])).rowCount, rows)`,
  },
  'ORMs, after the migration': {
    code: `
      import { drizzle } from 'drizzle-orm/node-postgres'
      import { integer, pgTable } from 'drizzle-orm/pg-core'
      import Knex from 'knex'
      import { DataSource, EntitySchema } from 'typeorm'
      import { prismaClient } from '../test/compatibility/guards/prisma-client.js'
      const url = process.env.DATABASE_URL
      const [knex, db, prisma] = [Knex({ client: 'pg', connection: url }), drizzle(url), prismaClient(url)]
      const accounts = pgTable('accounts', { id: integer(), balance: integer() })
      const columns = { id: { type: 'int', primary: true }, balance: { type: 'int' } }
      const Account = new EntitySchema({ name: 'accounts', columns })
      const dataSource = await new DataSource({ type: 'postgres', url, entities: [Account] }).initialize()
      await knex.raw(\`${MIGRATION}\`)
      ${block('knexGuard')}
      assert.deepEqual(await knex('accounts').orderBy('id').pluck('id'), [1, 2, 3, 4, 7])`,
  },
  Redis: {
    server: 'redis',
    code: `
      import { createClient } from 'redis'
      const redis = await createClient({ url: process.env.SERVER_URL }).connect()
      ${block('RedisGuard')}
      assert.deepEqual([await redis.get('stock'), await redis.lPop('buyers')], ['4', 'ann'])`,
  },
  ioredis: {
    server: 'redis',
    code: `
      import { RedisGuard } from 'lockkeeper/guards'
      const url = process.env.SERVER_URL
      ${block('reconnectOnError')}
      assert.equal(await new RedisGuard((args) => redis.call(...args)).call(lock, 'incr', 'sold'), 1)`,
  },
  Express: {
    code: `
      import { guard, pay } from './payments.mjs'
      ${block('claimOf')}
      const url = await listen(app)
      ${block('fencedFetch')}
      assert.equal(await response.json(), 990)`,
  },
  'Fastify and node:http': {
    code: `
      import Fastify from 'fastify'
      import { guard } from './payments.mjs'
      const fastify = Fastify()
      ${block('fastifyHook')}
      for (const url of [await fastify.listen({ host: '127.0.0.1', port: 0 }), await listen(server)])
        for (const [token, status] of [[2, 200], [1, 409]])
          assert.equal((await fetch(url + '/print', { method: 'POST', headers: { 'fencing-token': token } })).status, status)`,
  },
  gRPC: {
    code: `
      import { promisify } from 'node:util'
      import { BANK, callBank } from '../test/compatibility/guards/accounts.js'
      import { guard } from './payments.mjs'
      ${block('fencingInterceptor')}
      server.addService(BANK, { access: (call, reply) => reply(null, {}) })
      const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', grpc.ServerCredentials.createInsecure())
      const client = new grpc.Client('127.0.0.1:' + port, grpc.credentials.createInsecure())
      await callBank(client, metadata.getMap(), { account: 7 })
      await assert.rejects(callBank(client, { 'fencing-token': '1' }, { account: 7 }), /later holder of "accounts.7"/)`,
  },
  'object storage': {
    server: 's3',
    code: `
      ${block('updateObject')}
      const url = process.env.SERVER_URL + '/manifest'
      const late = updateObject(lock, url, async () => {
        await updateObject(await keeper.lock(lock.name, { steal: true }), url, () => 'next')
        return 'late'
      })
      await assert.rejects(late, /it is unknown/)
      await assert.rejects(updateObject(lock, url, assert.fail), StaleTokenError)
      assert.equal((await (await fetch(url)).json()).value, 'next')`,
  },
  'idempotency keys': {
    code: `
      import express from 'express'
      const app = express()
      app.request.user = { id: 1 }
      let charges = 0
      const charge = () => ++charges
      ${block('idempotencyMiddleware')}
      const url = await listen(app)
      for (const _ of [1, 2])
        assert.equal(await (await fetch(url + '/charges', { method: 'POST', headers: { 'idempotency-key': 'k' } })).json(), 1)`,
  },
  'a consumer': {
    code: `
      let sent = 0
      const mailInvoice = () => assert.notEqual(++sent, 2)
      ${block('consumeOnce')}
      ${block('async function onMessage')}
      const ends = []
      const deliver = (invoice) =>
        onMessage({ data: { invoice }, ack: () => ends.push('ack'), reject: ({ requeue }) => ends.push(requeue) })
      for (const invoice of [1, 1, 2, 2, undefined]) await deliver(invoice)
      await keeper.once('invoices/4', assert.fail, { ttl: '1h' }).catch(() => deliver(4))
      await keeper.close()
      await deliver(3)
      assert.deepEqual([sent, ends], [3, ['ack', 'ack', true, 'ack', false, false, true]])`,
  },
}

it('every block of code in the pages on guards is part of a test', () => assert.deepEqual([...unused], []))

describe('the pages on guards', { skip: NO_POSTGRES }, () => {
  const served = new Served()
  let postgres: DatabaseServer
  let project: PageProject
  before(async () => {
    project = new PageProject()
    postgres = await DatabaseServer.postgres()
  })
  beforeEach(async () => {
    await using database = await SQL_LIBRARIES.pg(postgres.url)
    await database.run(`drop table if exists accounts, lockkeeper_fences; ${ACCOUNTS}`)
    project.write('payments.mjs', PAYMENTS)
  })
  after(async () => {
    await postgres?.[Symbol.asyncDispose]()
    project[Symbol.dispose]()
  })

  async function run(code: string, server?: DatabaseServer): Promise<string> {
    project.write('main.mjs', code)
    const env = { DATABASE_URL: postgres.url, LOCKKEEPER_ADDRESSES: served.address, SERVER_URL: server?.url }
    await using program = project.start([process.execPath, 'main.mjs'], env)
    const ended = await program.ended(120_000)
    assert.equal(ended.code, 0, ended.stderr)
    return ended.stdout
  }

  it('makes a payment job safe, with a proof that fails without the guard', async () => {
    assert.match(await run(JOB), /990/)
    assert.equal(await run(PROOF), 'fenced\n')
    project.write('payments.mjs', PAYMENTS.replaceAll('tx.query', 'pool.query'))
    await assert.rejects(run(PROOF), /NotFencedError/)
  })

  it('has a short form in the README, which refuses a stale token', async () => {
    const [{ code }] = blocksOf('README.md', {
      heading: 'Let your database refuse a frozen holder',
      language: 'js',
    })
    const program = code.replace('127.0.0.1:7101', served.address)
    await using database = await SQL_LIBRARIES.pg(postgres.url)
    await database.run('create table orders (id int, state text, fence bigint)')
    await database.run("insert into orders values (42, 'open', 0)")
    await run(program)
    await database.run("update orders set fence = fence + 1000000 where state = 'paid'")
    await assert.rejects(run(program), /Error: a later holder has written/)
  })

  for (const [title, { server, code }] of Object.entries(EXAMPLES))
    it(`has working code for ${title}`, { skip: server !== undefined && SKIPS[server] }, async () => {
      await using started = server && (await DatabaseServer[server]())
      await run(`${PRELUDE}\n${code}\nawait keeper.close()\nprocess.exit()`, started)
    })
})
