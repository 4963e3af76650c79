/** A shop that charges each order once, and pays out each night. examples/shop/README.md explains it. */
import { readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import express, { type NextFunction, type Request, type Response } from 'express'
import { connect, type Lock, releaseOnShutdown, type ScheduledRun } from 'lockkeeper'
import { allowRetry, idempotencyMiddleware, postgresGuard, trackHandler } from 'lockkeeper/guards'
import pg from 'pg'
import { stoppable } from './stoppable.ts'

const { DATABASE_URL, PROVIDER_URL, LOCKKEEPER_ADDRESSES = '127.0.0.1:7101', PORT = '8000' } = process.env
if (!DATABASE_URL || !PROVIDER_URL) throw new Error('set DATABASE_URL and PROVIDER_URL')

const LOCK_WAIT_MS = 5_000
const PROVIDER_MS = 15_000
const DATABASE_RETRY_MS = 30_000

const pool = new pg.Pool({ connectionString: DATABASE_URL, connectionTimeoutMillis: 5_000 })
// Without a listener, a restart of the database ends the process.
pool.on('error', (error) => console.error(`the database has closed a connection: ${error.message}`))
const guard = postgresGuard(pool)
await guard.install()
const keeper = await connect(LOCKKEEPER_ADDRESSES, { label: 'shop' })

// Payments

/** The proxy in front of this service authenticates the customer, and sets this header. */
const customerOf = (request: Request): string => request.get('X-Customer') ?? ''

const idempotent = idempotencyMiddleware<Request>(keeper, {
  scope: (request) => `shop/payments/${customerOf(request)}`,
  describe: (request) => `order ${request.params.order}`,
  required: true,
  ttl: '24h',
})

const app = express()
app.use((request, response, next) => (customerOf(request) ? next() : response.sendStatus(401)))
app.param('order', (_, response, next, order) =>
  /^[1-9]\d{0,17}$/.test(order) ? next() : response.sendStatus(404),
)
app.post('/orders/:order/payment', express.json(), idempotent, trackHandler(handlePayment))
// Only the parser and the middleware come here, before anything is charged.
app.use((error: { status?: number }, _request: Request, response: Response, _next: NextFunction) => {
  console.error(error)
  response.sendStatus(error.status ?? 503)
})

async function handlePayment(request: Request, response: Response): Promise<void> {
  const order = String(request.params.order)
  let hasCalledProvider = false
  try {
    await keeper.withLock(`shop/orders/${order}`, { waitMs: LOCK_WAIT_MS }, async (lock) => {
      const found = await patiently(() => beginAttempt(lock, order, customerOf(request)), lock.signal)
      if (found === undefined) return response.sendStatus(404)
      if (found.charge !== null) return response.json({ charge: found.charge })
      if (found.attempt !== null) {
        allowRetry(response)
        return response.status(502).json({ error: 'we are checking your payment' })
      }

      hasCalledProvider = true
      const charge = await callProvider('charges', { order, cents: found.cents, card: request.body?.card })
      await patiently(() => endAttempt(lock, order, charge))
      return charge === null ? response.status(402).json({ error: 'declined' }) : response.json({ charge })
    })
  } catch (error) {
    console.error(`order ${order}:`, error)
    if (response.headersSent) return
    if (!hasCalledProvider) allowRetry(response)
    if (hasCalledProvider) response.status(502).json({ error: 'we are checking your payment' })
    else response.status(503).json({ error: 'this request has charged nothing; try again' })
  }
}

interface Order {
  readonly cents: number
  readonly charge: string | null
  /** Of an earlier holder of the lock, which may have charged the card. */
  readonly attempt: string | null
}

/** Returns the order as it was. If it is open, records that its card is about to be charged. */
function beginAttempt(lock: Lock, order: string, customer: string): Promise<Order | undefined> {
  return guard.transaction(lock, async (tx) => {
    const read =
      'select cents, charge, nullif(attempt, $3) as attempt from orders where id = $1 and customer = $2'
    const [found] = (await tx.query<Order>(read, [order, customer, lock.token])).rows
    if (found?.charge === null && found.attempt === null)
      await tx.query('update orders set attempt = $2 where id = $1', [order, lock.token])
    return found
  })
}

/** The provider's answer is true even if the lock has been lost, so the column `attempt` checks the token instead of the guard. */
async function endAttempt({ token }: Lock, order: string, charge: string | null): Promise<void> {
  const write = 'update orders set attempt = null, charge = $3 where id = $1 and attempt = $2'
  await pool.query(write, [order, token, charge])
}

// Schedules

async function payOut({ due }: ScheduledRun): Promise<void> {
  const take = `with taken as (
      update orders set payout = $1 where charge is not null and (payout is null or payout = $1) returning cents
    ) insert into payouts select $1, coalesce(sum(cents), 0) from taken
    on conflict (due) do update set cents = excluded.cents returning cents`
  const transfer = async (): Promise<void> => {
    const { rows } = await patiently(() => pool.query(take, [due]))
    const cents = Number(rows[0].cents)
    const receipt = cents === 0 ? 'nothing was due' : await callProvider('payouts', { due, cents })
    if (receipt === null) throw new Error('the provider has declined the payout')
    await patiently(() => pool.query('update payouts set receipt = $2 where due = $1', [due, receipt]))
  }
  // Another host repeats a run that was interrupted, with the same `due`. Only the transfer must not begin twice.
  await keeper.once(`shop/payouts/${due!.toISOString()}`, transfer, { ttl: '24h' })
}

const pruning = await readFile(new URL('prune.sql', import.meta.url), 'utf8')
keeper.schedule('shop/payout', { cron: '0 2 * * *', strict: false, onError: console.error }, payOut)
keeper.schedule('shop/pruning', { every: '1d', strict: false, onError: console.error }, () =>
  pool.query(pruning),
)

// The provider and the database

/** Returns the receipt, or null if the provider declines. It gets no lock's signal: an aborted call may still charge the card. */
async function callProvider(path: string, body: object): Promise<string | null> {
  const response = await fetch(`${PROVIDER_URL}/${path}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(PROVIDER_MS),
  })
  const text = await response.text()
  if (response.status === 402) return null
  if (!response.ok) throw new Error(`the provider answered ${response.status}: ${text}`)
  const { id } = JSON.parse(text)
  if (typeof id !== 'string') throw new Error(`the provider's answer has no receipt: ${text}`)
  return id
}

/** Outlasts a restart of the database. The step must be safe to repeat, because a commit can succeed without a reply. */
async function patiently<T>(step: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const endMs = performance.now() + DATABASE_RETRY_MS
  for (;;) {
    try {
      return await step()
    } catch (error) {
      if (signal?.aborted || performance.now() > endMs) throw error
      console.error(`trying again after ${error}`)
      await sleep(500)
    }
  }
}

// Start and shutdown

const server = app.listen(Number(PORT), (error) => {
  if (error) throw error
  console.log(`the shop listens on port ${PORT}`)
})
const stopServer = stoppable(server)

// A payment may take longer than the default allows.
releaseOnShutdown(keeper, { finishMs: LOCK_WAIT_MS + PROVIDER_MS })
for (const signal of ['SIGTERM', 'SIGINT'])
  process.once(signal, async () => {
    await stopServer()
    await keeper.close()
    await pool.end()
  })
