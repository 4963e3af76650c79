import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Queue } from 'bullmq'
import pg from 'pg'
import { postgresGuard } from '../../../src/client/guards/index.js'
import { fullTest } from '../../support/full-run.js'
import { Program } from '../../support/harness/program.js'
import { Served, until } from '../../unit/client/served.js'
import { DatabaseServer, NO_POSTGRES, NO_REDIS } from '../guards/database-server.js'

const HOST = fileURLToPath(new URL('host.js', import.meta.url))
/** A host that waits this long fails its test, so these times must end early. */
const LONG = { finishMs: 600_000, waitMs: 600_000 }

/** How the old host is shut down for each ending, and whether the next host then runs a schedule, a job, or strict work. */
const ENDINGS = {
  'returns in time': { times: LONG, schedule: false, job: false, strict: /gets old/ },
  'gives up': { times: { ...LONG, finishMs: 200 }, schedule: true, job: true, strict: /gets next/ },
  'ignores its signal': {
    times: { finishMs: 200, waitMs: 200 },
    schedule: true,
    job: true,
    strict: /gets unknown/,
  },
  'process.exit()': { times: LONG, schedule: true, job: true, strict: /gets unknown/ },
  'a second signal': { times: LONG, schedule: true, job: true, strict: /gets unknown/ },
  'a lost session': { times: LONG, schedule: true, job: true, strict: /gets unknown/ },
  'a forced release': { times: LONG, schedule: false, job: false, strict: /gets (unknown|old)/ },
}
/** The gate runs each kind with these endings. Its compressed month has requests and transactions that return in time. */
const KINDS = {
  lock: ['ignores its signal'],
  'guarded transaction': [],
  'strict once': ['process.exit()', 'a forced release'],
  'idempotent request': ['gives up'],
  schedule: ['a second signal'],
  'strict schedule': ['a second signal'],
  'queue job': ['gives up'],
  leader: ['a lost session'],
}

describe('work on a host that is deployed', { skip: NO_POSTGRES || NO_REDIS, concurrency: 3 }, () => {
  const served = new Served()
  const folder = mkdtempSync(join(tmpdir(), 'deployments-'))
  let postgres: DatabaseServer
  let redis: DatabaseServer
  let pool: pg.Pool
  let count = 0

  before(async () => {
    postgres = await DatabaseServer.postgres()
    redis = await DatabaseServer.redis()
    pool = new pg.Pool({ connectionString: postgres.url })
    await postgresGuard(pool).install()
    await pool.query('create table payments (name text, host text)')
  })
  after(async () => {
    await pool?.end()
    await postgres?.[Symbol.asyncDispose]()
    await redis?.[Symbol.asyncDispose]()
    rmSync(folder, { recursive: true })
  })

  async function deploy(kind: string, ending: string): Promise<void> {
    const { times, schedule, job, strict } = ENDINGS[ending]
    const name = `work-${++count}.`
    const ledger = join(folder, name)
    writeFileSync(ledger, '')
    const events = () => readFileSync(ledger, 'utf8')
    const happens = (event: string) =>
      until(() => events().includes(event), 60_000).catch(() => assert.fail(`no "${event}" in:\n${events()}`))
    const shared = { kind, ending, times, name, ledger, address: served.address }
    const start = (host: string) =>
      new Program(process.execPath, [
        HOST,
        JSON.stringify({ host, ...shared, postgres: postgres.url, redis: redis.url }),
      ])
    const operator = await served.connect({ connectTimeoutMs: 30_000 })
    if (kind === 'queue job') {
      const queue = new Queue(name, { connection: { url: redis.url } })
      await queue.add('pay', {}, { attempts: 2 })
      await queue.close()
    }

    await using old = start('old')
    await happens('old begins')
    await using _next = start('next')
    await Promise.all([happens('old is ready'), happens('next is ready')])
    old.signal('SIGTERM')
    await happens('old is signalled')
    if (ending === 'a second signal') old.signal('SIGTERM')
    if (ending === 'a lost session' || ending === 'a forced release') {
      const { value: held } = await operator.list(name).next()
      if (ending === 'a forced release') await operator.forceRelease(held.name)
      else {
        old.signal('SIGSTOP')
        await until(
          async () => (await operator.get(held.name)).holders[0]?.token !== held.holders[0].token,
          60_000,
        )
        old.signal('SIGCONT')
      }
    }
    const { code, stderr } = await old.ended()
    assert.equal(code, ending === 'a second signal' ? null : 0, stderr)

    const isStrict = kind === 'strict once' || kind === 'idempotent request'
    const runsAgain = isStrict
      ? ending === 'gives up'
      : ({ schedule, 'strict schedule': false, 'queue job': job }[kind] ?? true)
    if (runsAgain) await happens('next ends')
    else if (kind === 'schedule' && ending === 'a forced release')
      assert.equal((await operator.get(name)).holderCount, 0)
    else if (kind === 'schedule') assert.ok((await operator.get(name)).cooldownLeftMs > 0)
    else if (kind === 'strict schedule')
      await until(async () => (await operator.get(name)).cooldownLeftMs > 60_000, 60_000)
    else if (kind === 'queue job') await happens('old has completed the job')
    if (isStrict || kind === 'guarded transaction') await happens('next gets')

    const ledgerText = events()
    assert.equal(ledgerText.match(/begins/g).length, runsAgain ? 2 : 1, ledgerText)
    assert.doesNotMatch(ledgerText, /next begins.*old is signalled/s)
    if (isStrict) assert.match(ledgerText.match(/next gets.*/)[0], strict)
    if (ending === 'returns in time' || ending === 'gives up')
      assert.doesNotMatch(ledgerText, /next begins.*old ends/s)
    if (ending === 'returns in time') {
      assert.doesNotMatch(ledgerText, /old gets (?!old)/)
      assert.equal(stderr, '')
    }
    if (ending === 'gives up' && kind === 'queue job') assert.match(ledgerText, /next has used 0 attempts/)
    if (kind !== 'guarded transaction') return
    // The guard keeps the next holder waiting until the old transaction has ended, whatever has happened to its lock.
    assert.doesNotMatch(ledgerText, /next begins.*old ends/s)
    const hasCommitted = /old gets (old|done)/.test(ledgerText)
    assert.equal(hasCommitted, ending === 'returns in time' || ending === 'a forced release')
    const { rows } = await pool.query('select host from payments where name = $1 order by host', [name])
    assert.deepEqual(
      rows.map(({ host }) => host),
      hasCommitted ? ['next', 'old'] : ['next'],
    )
  }

  for (const [kind, inGate] of Object.entries(KINDS))
    for (const ending of Object.keys(ENDINGS))
      (inGate.includes(ending) ? it : fullTest)(`is accounted for: ${kind}, ${ending}`, () =>
        deploy(kind, ending),
      )
})
