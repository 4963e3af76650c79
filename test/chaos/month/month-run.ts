import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { DatabaseServer } from '../../compatibility/guards/database-server.js'
import { seeded } from '../../unit/raft/cluster.js'
import { applicationsOf } from './applications.js'
import { MONTH_MINUTES, planOf, type Scene } from './events.js'
import { install, PAYOUT_EVERY_MS } from './installation.js'
import { MonthLedger } from './ledger.js'
import { Monitoring, troublesInLogs } from './monitoring.js'
import { MonthNodes } from './nodes.js'
import { OnCall } from './on-call.js'
import { Provider } from './provider.js'
import { MonthWorkload } from './workload.js'

/** What follows an event within this time still belongs to it. */
const AFTERMATH_MS = 3_000
const ORDERS_PER_MINUTE_MAX = 500

export interface MonthOptions {
  readonly minutes: number
  readonly seed: number
  /** It gets the logs and the ledger. */
  readonly folder: string
  /** A deployment ends the shop at once. */
  readonly plantedBug: boolean
}

export async function runMonth({ minutes, seed, folder, plantedBug }: MonthOptions): Promise<MonthLedger> {
  const ledger = new MonthLedger()
  const isWhole = minutes >= MONTH_MINUTES
  await using nodes = await MonthNodes.start(await install(plantedBug), folder)
  await using database = await DatabaseServer.postgres()
  const pool = await withOrders(database.url, minutes * ORDERS_PER_MINUTE_MAX)
  await addCronRuns(pool, nodes.installation.project)
  await using provider = new Provider(ledger, seeded(seed + 1))
  const applications = applicationsOf(nodes, database.url, await provider.listen())
  const all = [...applications.shops, ...applications.shippers]
  for (const application of all) await application.start()
  await using monitoring = isWhole ? await Monitoring.start(ledger, nodes, all, pool) : undefined

  const random = seeded(seed)
  const onCall = new OnCall(ledger, nodes, pool)
  const oneOf = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!
  const scene = {
    ...applications,
    nodes,
    database,
    provider,
    onCall,
    oneOf,
    mistakeMs: isWhole ? 70_000 : 3_000,
  }
  const workload = new MonthWorkload(ledger, applications, nodes, database.url, seeded(seed + 2))
  await workload.start()
  const fromMs = Date.now()
  try {
    await liveThrough(planOf(minutes, random), scene, ledger, monitoring)
    await sleep(Math.max(PAYOUT_EVERY_MS, fromMs + minutes * 60_000 - Date.now()))
  } catch (error) {
    ledger.findings.push(`the month was cut short: ${error}`)
  }
  ledger.dues = duesBetween(fromMs, Date.now() - PAYOUT_EVERY_MS)
  await workload.stop()
  await monitoring?.stop()

  await onCall.look(ledger.events.at(-1)!.toMs + 1)
  ledger.troubles.push(...troublesInLogs(nodes, fromMs))
  ledger.reminders = readFileSync(join(folder, 'shipping.log'), 'utf8')
  for (const { name, isRunning } of all) if (!isRunning) ledger.findings.push(`${name} has ended by itself`)
  await Promise.all(applications.shops.map((shop) => shop.stop()))
  await readDatabase(ledger, pool, onCall)
  await Promise.all([pool.end(), ...all.map((application) => application[Symbol.asyncDispose]())])
  writeFileSync(join(folder, 'ledger.json'), JSON.stringify(ledger))
  return ledger
}

async function liveThrough(
  plan: ReturnType<typeof planOf>,
  scene: Scene,
  ledger: MonthLedger,
  monitoring: Monitoring | undefined,
): Promise<void> {
  const startMs = Date.now()
  for (const { event, atMs } of plan) {
    await sleep(Math.max(0, startMs + atMs - Date.now()))
    const record = { ...event, fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY }
    console.log(`${String(Math.round((record.fromMs - startMs) / 1_000)).padStart(5)} s  ${event.name}`)
    ledger.events.push(record)
    await event.happen(scene)
    await sleep(AFTERMATH_MS)
    // The operator acts when the alert has fired, or at once if there are no alerts.
    const isCalled = monitoring?.fires('LockkeeperUnknownOutcome') ?? true
    const sinceMs = record.fromMs + 1
    await (isCalled ? scene.onCall.settleKeys(sinceMs) : scene.onCall.look(sinceMs))
    record.toMs = Date.now()
    await sleep(2)
  }
}

async function withOrders(url: string, count: number): Promise<pg.Pool> {
  const pool = new pg.Pool({ connectionString: url }).on('error', () => undefined)
  await pool.query(readFileSync('examples/shop/schema.sql', 'utf8'))
  await pool.query(`create table shipments (id serial primary key, order_id int);
    insert into orders select n, 'c' || n % 100, 100 + n % 900 from generate_series(1, ${count}) n; analyze`)
  return pool
}

async function addCronRuns(pool: pg.Pool, project: string): Promise<void> {
  await pool.query(readFileSync(join(project, 'node_modules/lockkeeper/clients/sql/postgres.sql'), 'utf8'))
  await pool.query(`create table cron_runs (token bigint primary key, period int not null);
    create trigger fenced after insert on cron_runs for each row execute function lockkeeper_require_fence('payout')`)
}

async function readDatabase(ledger: MonthLedger, pool: pg.Pool, onCall: OnCall): Promise<void> {
  const paid = `select id::int as order, charge as id, cents, extract(epoch from payout)::float8 * 1000 as "payoutMs"
    from orders where charge is not null`
  ledger.storedOrders = (await pool.query(paid)).rows
  const empty = await pool.query('select due from payouts where cents = 0 and receipt is not null')
  ledger.emptyPayouts = empty.rows.map(({ due }) => due.getTime())
  ledger.shipments.stored = (await pool.query('select from shipments')).rowCount!
  const runs = await pool.query('select period from cron_runs order by token')
  ledger.storedCronRuns = runs.rows.map(({ period }) => period)
  await onCall.closeAttempts()
  const { rowCount } = await pool.query(paid)
  if (rowCount !== ledger.charges.length)
    ledger.findings.push(
      `after the operator's work, ${rowCount} orders are paid for ${ledger.charges.length} charges`,
    )
}

function duesBetween(fromMs: number, toMs: number): number[] {
  const first = Math.ceil(fromMs / PAYOUT_EVERY_MS)
  return Array.from({ length: toMs / PAYOUT_EVERY_MS - first }, (_, k) => (first + k) * PAYOUT_EVERY_MS)
}
