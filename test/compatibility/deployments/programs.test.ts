import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import pg from 'pg'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Program } from '../../support/harness/program.js'
import { PageProject } from '../../support/page-project.js'
import { blocksOf } from '../../support/pages.js'
import { Served } from '../../unit/client/served.js'
import { DatabaseServer, NO_POSTGRES, NO_REDIS } from '../guards/database-server.js'

const WITHIN_MS = 60_000
const [{ code: ACCOUNTS }] = blocksOf('docs/use/guards.md', { language: 'sql' })
const [{ code: BULLMQ }] = blocksOf('docs/use/idempotency.md', { heading: 'Run BullMQ jobs under a lock' })

describe('the services of the manual', { skip: NO_POSTGRES }, () => {
  const served = new Served()
  let postgres: DatabaseServer
  let pool: pg.Pool
  before(async () => {
    postgres = await DatabaseServer.postgres()
    pool = new pg.Pool({ connectionString: postgres.url })
    await pool.query(ACCOUNTS)
  })
  after(async () => {
    await pool?.end()
    await postgres?.[Symbol.asyncDispose]()
  })

  /** No timeout closes the connections of its pool, so a program that leaves the pool open never ends. */
  function newProject(): PageProject {
    const project = new PageProject('docs/use/guards.md', 'docs/use/shutdown.md')
    project.write(
      'payments.mjs',
      project.files.get('payments.mjs')!.replace('Pool({', '$& idleTimeoutMillis: 0,'),
    )
    project.write('stoppable.ts', readFileSync('examples/shop/stoppable.ts', 'utf8'))
    return project
  }

  function start(project: PageProject, file: string, env: NodeJS.ProcessEnv): Program {
    const servers = { DATABASE_URL: postgres.url, LOCKKEEPER_ADDRESSES: served.address }
    return project.start([process.execPath, file], { ...servers, ...env })
  }

  async function startService(project: PageProject) {
    const port = (await freeAddresses(1))[0]!.split(':')[1]
    const program = start(project, 'service.mjs', { PORT: port })
    const url = `http://127.0.0.1:${port}/accounts/7/payments`
    await eventually('the service listens', WITHIN_MS, () => fetch(url).catch(() => undefined))
    return { program, pay: () => fetch(url, { method: 'POST' }) }
  }

  /** Sends the signal while the payment waits for its row. The program must finish that, exit, and leave its lock free. */
  async function stopDuring<T>(
    begin: () => Promise<T>,
    program: Program,
    signal: NodeJS.Signals,
  ): Promise<T> {
    const keeper = await served.connect()
    const blocker = await pool.connect()
    await pool.query('update accounts set balance = 1000')
    await blocker.query('begin; select from accounts for update')
    const begun = begin()
    try {
      const waiters = 'select from pg_locks where not granted'
      await eventually('the payment waits', WITHIN_MS, async () => (await pool.query(waiters)).rows[0])
      program.signal(signal)
    } finally {
      blocker.release(true)
    }
    const { code, stderr } = await program.ended()
    assert.deepEqual([code, stderr], [0, ''])
    assert.deepEqual((await pool.query('select balance from accounts')).rows, [{ balance: 990 }])
    assert.equal((await keeper.get('accounts/7')).holderCount, 0)
    return await begun
  }

  it('end Express after the payment in progress', async () => {
    using project = newProject()
    const { program, pay } = await startService(project)
    await using _program = program
    assert.equal(await (await stopDuring(pay, program, 'SIGTERM')).json(), 990)
  })

  it('answer with the result of a payment whose lock was lost after it', async () => {
    using project = newProject()
    project.write(
      'payments.mjs',
      `import { once } from 'node:events'
      export const pool = {}
      export async function pay({ signal }) {
        console.log('paid')
        await once(signal, 'abort')
        return 990
      }`,
    )
    const { program, pay } = await startService(project)
    await using _program = program
    const replying = pay()
    await program.line(/^paid$/)
    await (await served.connect()).forceRelease('accounts/7')
    const response = await replying
    assert.deepEqual([response.status, await response.json()], [200, 990])
  })

  it('end BullMQ after the job in progress', { skip: NO_REDIS }, async () => {
    await using redis = await DatabaseServer.redis()
    using project = newProject()
    project.write(
      'worker.mjs',
      `import { Queue } from 'bullmq'
      import { pay, pool } from './payments.mjs'
      const keeper = await (await import('lockkeeper')).connect(process.env.LOCKKEEPER_ADDRESSES)
      const connection = { url: process.env.REDIS_URL }
      ${BULLMQ}
      worker.on('completed', (_, result) => console.log('completed with', result))
      process.once('SIGUSR2', async () => {
        const queue = new Queue('payments', { connection })
        await queue.add('pay', { account: 7, amount: 10 })
        await queue.close()
      })
      console.log('ready')`,
    )
    await using program = start(project, 'worker.mjs', { REDIS_URL: redis.url })
    await program.line(/^ready$/)
    await stopDuring(async () => program.signal('SIGUSR2'), program, 'SIGINT')
    await program.line(/^completed with 990$/)
  })
})
