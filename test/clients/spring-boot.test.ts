import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { CLIENTS, JAVA_TOOLS } from '../../scripts/cluster/client-tools.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../src/client/index.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { fullTest } from '../support/full-run.js'
import { eventually } from '../support/harness/eventually.js'
import { Program } from '../support/harness/program.js'
import { blocksOf } from '../support/pages.js'
import { CounterDatabase } from './counters.js'
import { emptyDatabase, runStackTests, SHOP_CLASS_PATH } from './java-stacks.js'
import { buildJava, JAVA_OPTIONS, NO_TOOLS } from './tools.js'

const WITHIN_MS = 180_000
const EVERY_SECOND = ['--billing.cron=* * * * * *', '--billing.at-least=500ms']

class ShopInstance extends Program {
  constructor(env: NodeJS.ProcessEnv) {
    super('java', [...JAVA_OPTIONS, '-Xmx128m', '-jar', join(JAVA_TOOLS, 'shop.jar'), ...EVERY_SECOND], {
      env,
    })
  }

  get output(): string {
    return this.lines.map(({ text }) => `${text}\n`).join('') + this.stderr
  }

  tokens(step: 'billing' | 'billed'): number[] {
    return this.output.match(new RegExp(`(?<=^${step} with token )\\d+`, 'gm'))?.map(Number) ?? []
  }
}

it('the page on Spring shows the code of the example', () => {
  const source = ['resources/application.properties', 'java/shop/Invoicing.java', 'java/shop/Billing.java']
    .map((file) => readFileSync(join(CLIENTS, 'java/example/src/main', file), 'utf8'))
    .join('')
    .replace(/^ {2}/gm, '')
  for (const heading of ['Set it up', 'Fence a transaction', 'Run a scheduled job on one host'])
    for (const { code } of blocksOf('docs/use/spring.md', { heading })) assert.ok(source.includes(code), code)
  const flat = (code: string): string => code.replace(/^ +/gm, '')
  for (const [page, heading, name] of [
    ['spring', 'Lock two accounts', 'TransactionsTest'],
    ['spring', 'Entities', 'ConcertsTest'],
    ['once', 'In Django and Spring', 'CommitsTest'],
  ] as const) {
    const steps = readFileSync(join(CLIENTS, `java/example/src/test/java/stack/${name}.java`), 'utf8')
    const [{ code }] = blocksOf(`docs/use/${page}.md`, { heading, language: 'java' })
    assert.ok(flat(steps).includes(flat(code)), code)
  }
})

describe('the example for Spring Boot', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const database = new CounterDatabase()

  it('passes its tests of fenced transactions and of the auto-configuration', async () => {
    await buildJava()
    await runStackTests(database, SHOP_CLASS_PATH)
  })

  fullTest('runs its job in one of two instances at a time', async (t) => {
    await buildJava()
    const { jdbcUrl, url } = await emptyDatabase(database)
    const pool = new pg.Pool({ connectionString: url })
    t.after(() => pool.end())
    await using cluster = await LocalCluster.start()
    await using keeper = await connect(cluster.addresses, { ttlMs: 60_000, connectTimeoutMs: 60_000 })
    const env = {
      LOCKKEEPER_ADDRESSES: cluster.addresses,
      SPRING_DATASOURCE_URL: jdbcUrl,
    }
    await using first = new ShopInstance(env)
    await using second = new ShopInstance(env)
    const tokens = (step) => [...first.tokens(step), ...second.tokens(step)].sort((a, b) => a - b)
    const until = (what: string, isTrue: () => unknown) =>
      eventually(what, WITHIN_MS, async () => (await isTrue()) || undefined).catch((error) =>
        assert.fail(`${error}\n${first.output}\n${second.output}`),
      )
    await until('both have started', () =>
      [first, second].every(({ output }) => output.includes('Started Shop')),
    )

    /** Keeps one run waiting for its table during a fault. No other run may begin until it has ended. */
    async function duringRun(fault: (runner: ShopInstance) => Promise<unknown>): Promise<void> {
      const blocker = await pool.connect()
      let token: number
      try {
        await blocker.query('begin; lock table invoices')
        await until(
          'a run waits',
          async () =>
            (
              await blocker.query(
                `select from pg_locks where relation = 'invoices'::regclass and not granted`,
              )
            ).rowCount,
        )
        token = (await keeper.get('jobs/billing')).holders[0]!.token!
        await until('its line has arrived', () => tokens('billing').includes(token))
        await fault(first.tokens('billing').includes(token) ? first : second)
        await sleep(2_000)
        assert.equal((await keeper.get('jobs/billing')).holders[0]?.token, token)
        assert.equal(tokens('billing').at(-1), token)
      } finally {
        blocker.release(true)
      }
      await until('that run and a later one have ended', () => tokens('billed').slice(0, -1).includes(token))
    }

    await t.test('while the leader is frozen for longer than the TTL', async () => {
      const leader = await cluster.leader()
      await duringRun(async () => {
        leader.freeze()
        await sleep(10_000)
      }).finally(() => leader.thaw())
    })

    await t.test('while the leader is killed', async () => {
      const leader = await cluster.settled()
      await duringRun(() => leader.kill())
    })

    await t.test('and finishes its run after SIGTERM', async () => {
      await duringRun(async (runner) => runner.signal('SIGTERM'))
      for (const instance of [first, second]) instance.signal('SIGTERM')
      for (const instance of [first, second]) assert.equal((await instance.ended(WITHIN_MS)).code, 143)
      const labels = []
      for await (const { label } of keeper.sessions()) labels.push(label)
      assert.equal(labels.length, 1, labels.join())
    })

    const { rows } = await pool.query('select token from invoices order by id')
    assert.deepEqual(
      rows.map(({ token }) => Number(token)),
      tokens('billing'),
    )
  })
})
