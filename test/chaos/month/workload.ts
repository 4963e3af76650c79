import { randomUUID } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Keeper } from '../../../src/client/index.js'
import { Program } from '../../support/harness/program.js'
import { type Applications, PYTHON, pythonEnvironment } from './applications.js'
import type { MonthLedger, RecordedRun, Span } from './ledger.js'
import type { MonthNodes } from './nodes.js'
import { LONE_CARD } from './provider.js'

const CUSTOMERS = 4
const REQUEST_MS = 10_000
/** A customer gives up after this time, which is longer than any fault. */
const PATIENCE_MS = 180_000
const SHIPPING_PATIENCE_MS = 30_000
/** Each period of the crontabs begins when the `--at-least` of the last one must have ended. */
const AT_LEAST_MS = 20_000
/** The cluster keeps 20 runs of a schedule, and a payout is due every ten seconds. */
const READ_RUNS_MS = 60_000
/** With two such claims a second, the log of a node reaches its budget within ten minutes. */
const LARGE_DATA = 'x'.repeat(16_000)
/** The cron job. It has no library, so it calls the procedure, without which a trigger refuses its row. It outlasts a restart of the database. */
const RECORD_RUN = `
for attempt in $(seq 30); do
  psql "$DATABASE_URL" -X -q -1 -v ON_ERROR_STOP=1 -c "call lockkeeper_fence('payout', $LOCKKEEPER_TOKEN)" \\
    -c "insert into cron_runs values ($LOCKKEEPER_TOKEN, $PERIOD) on conflict do nothing" && exec echo ran
  sleep 1
done
exit 1`
const SHORT_SESSION = `
import sys, lockkeeper
with lockkeeper.connect() as keeper, keeper.lock("visits/" + sys.argv[1], timeout=15):
    pass`

/** The customers, the requests for shipments, and the crontabs of two hosts. They write what they see into the ledger. */
export class MonthWorkload {
  readonly #loops: Promise<void>[] = []
  #keeper: Keeper | undefined
  #isOver = false
  #lastOrder = 0

  constructor(
    readonly ledger: MonthLedger,
    readonly applications: Applications,
    readonly nodes: MonthNodes,
    readonly databaseUrl: string,
    readonly random: () => number,
  ) {}

  async start(): Promise<void> {
    const { nodes } = this
    this.#keeper = await connect(nodes.cluster.addresses, {
      tls: nodes.certificatesOf('jobs'),
      connectTimeoutMs: PATIENCE_MS,
    })
    for (let k = 0; k < CUSTOMERS; k++) this.#repeat(2_000, () => this.#buy(++this.#lastOrder))
    this.#repeat(2_000, () => this.#ship())
    this.#repeat(AT_LEAST_MS, () => this.#runCrontabs(), 'end')
    this.#repeat(READ_RUNS_MS, () => this.#readRuns())
    this.#repeat(500, () => this.#fillLog())
  }

  /** Resolves when the work in progress has ended. */
  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#loops)
    await this.#readRuns()
    await this.#keeper?.close({ waitFor: 'work' })
  }

  /** `from` says whether the time counts from the start or the end of the previous step. */
  #repeat(everyMs: number, step: () => Promise<void>, from: 'start' | 'end' = 'start'): void {
    const loop = async () => {
      let nextMs = 0
      while (!this.#isOver) {
        if (performance.now() < nextMs) await sleep(100)
        else {
          nextMs = performance.now() + everyMs
          await step()
          if (from === 'end') nextMs = performance.now() + everyMs
        }
      }
    }
    this.#loops.push(loop())
  }

  /** Some customers try a bad card first, some click twice, and some pay in two tabs, which have a key each. */
  async #buy(order: number): Promise<void> {
    const [key, habit] = [randomUUID(), this.random()]
    const fromMs = Date.now()
    const pay = (each: string, card = 'good') => this.#pay(order, each, card, fromMs)
    if (habit < 0.1) await pay(randomUUID(), 'declined')
    const keys = habit > 0.8 ? [key, key] : habit > 0.6 ? [key, randomUUID()] : [key]
    const statuses = await Promise.all(keys.map((each) => pay(each, keys.length === 1 ? LONE_CARD : 'good')))
    // A customer who gets no receipt tries again from the start.
    if (!statuses.includes(200)) await pay(randomUUID())
  }

  /** Repeats the request with its key, on any shop, until the status is final. The purchase has begun at `fromMs`. */
  async #pay(order: number, key: string, card: string, fromMs: number): Promise<number | undefined> {
    const headers = {
      'Content-Type': 'application/json',
      'Idempotency-Key': key,
      'X-Customer': `c${order % 100}`,
    }
    while (Date.now() < fromMs + PATIENCE_MS) {
      const { shops } = this.applications
      const shop = shops[Math.floor(this.random() * shops.length)]!
      const reply = await post(`${shop.url}/orders/${order}/payment`, headers, JSON.stringify({ card }))
      if (reply?.status === 200) this.ledger.confirmations.push({ order, id: JSON.parse(reply.text).charge })
      else if (reply !== undefined && reply.status !== 402)
        this.#fail(fromMs, `${shop.name} answered ${reply.status} for order ${order}`)
      if (reply !== undefined && ![409, 500, 503].includes(reply.status)) return reply.status
      await sleep(500)
    }
    this.#fail(fromMs, `the customer of order ${order} gave up`)
    return undefined
  }

  async #ship(): Promise<void> {
    const { shipments } = this.ledger
    const shipper = this.applications.shippers[shipments.confirmed % 2]!
    const fromMs = Date.now()
    while (Date.now() < fromMs + SHIPPING_PATIENCE_MS) {
      const reply = await post(`${shipper.url}/shipments/${shipments.sent++ % 50}`)
      if (reply?.status === 200) return void shipments.confirmed++
      await sleep(500)
    }
    this.#fail(fromMs, `${shipper.name} did not ship`)
  }

  async #fillLog(): Promise<void> {
    const fromMs = Date.now()
    await this.#keeper!.withLock(`visits/${randomUUID()}`, { data: LARGE_DATA }, () => undefined).catch(
      (error) => this.#fail(fromMs, `a lock with large data failed: ${error}`),
    )
  }

  /** The second host's clock is two seconds behind. A short Python program runs too. */
  async #runCrontabs(): Promise<void> {
    const fromMs = Date.now()
    const { project } = this.nodes.installation
    const env = {
      ...pythonEnvironment(project),
      ...this.nodes.environmentOf('jobs'),
      AT_LEAST: `${AT_LEAST_MS}ms`,
      DATABASE_URL: this.databaseUrl,
      PERIOD: String(this.ledger.cronRuns.length),
    }
    const runAfter = async (ms: number, program: string, ...args: string[]): Promise<string> => {
      await sleep(ms)
      await using job = new Program(program, args, { env })
      const { code, stdout, stderr } = await job.ended(PATIENCE_MS)
      if (code !== 0) this.#fail(fromMs, `${program} ended with ${code}: ${stderr}`)
      appendFileSync(join(this.nodes.folder, 'cron.log'), `${new Date().toISOString()}\n${stdout}${stderr}`)
      return stdout
    }
    const outputs = await Promise.all([
      runAfter(0, 'examples/nightly.sh', 'sh', '-c', RECORD_RUN),
      runAfter(2_000, 'examples/nightly.sh', 'sh', '-c', RECORD_RUN),
      runAfter(4_000, PYTHON, '-c', SHORT_SESSION, randomUUID()),
    ])
    this.ledger.cronRuns.push(outputs.filter((output) => output === 'ran\n').length)
  }

  /** Copies what the cluster has recorded. A later reading replaces a run whose host has corrected its outcome. */
  async #readRuns(): Promise<void> {
    const fromMs = Date.now()
    try {
      const { recordedRuns } = this.ledger
      const schedules = await this.nodes.list<{ name: string; runs: RecordedRun[] }>('schedules')
      for (const { name, runs } of schedules) {
        const read = Object.fromEntries(runs.map((run) => [`${run.dueMs} ${run.token}`, run]))
        recordedRuns[name] = { ...recordedRuns[name], ...read }
      }
    } catch (error) {
      this.#fail(fromMs, `"schedules" has failed: ${error}`)
    }
  }

  #fail(fromMs: Span['fromMs'], what: string): void {
    this.ledger.troubles.push({ fromMs, toMs: Date.now(), what })
  }
}

/** Resolves with undefined if there is no reply. */
async function post(
  url: string,
  headers = {},
  body = '',
): Promise<{ status: number; text: string } | undefined> {
  try {
    const response = await fetch(url, {
      method: 'POST',
      headers,
      body,
      signal: AbortSignal.timeout(REQUEST_MS),
    })
    return { status: response.status, text: await response.text() }
  } catch {
    return undefined
  }
}
