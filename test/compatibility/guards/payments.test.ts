// runner: full-only
/**
 * A payment through each wrapper, under random faults, with the retries that docs/use/fencing.md advises. The account is charged at most
 * once, and exactly once if a caller gets a confirmation. Nothing but the wrapper prevents a second charge: the payment has no unique id.
 *
 * PAYMENT_SEEDS=1000 runs more seeds, and PAYMENT_SEED=7 only that one.
 */
import assert from 'node:assert/strict'
import { IncomingMessage, ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import { describe, it } from 'node:test'
import Database from 'libsql'
import {
  bullmqProcessor,
  consumeOnce,
  idempotencyMiddleware,
  sqliteGuard,
} from '../../../src/client/guards/index.js'
import { outcomeOf } from '../../../src/client/index.js'
import { withOutcome } from '../../../src/client/outcome.js'
import { testCluster } from '../../../src/testing/index.js'
import { Random } from '../../../src/testing/simulated/random.js'

const { PAYMENT_SEED, PAYMENT_SEEDS = 12 } = process.env
const SEEDS = PAYMENT_SEED
  ? [Number(PAYMENT_SEED)]
  : Array.from({ length: Number(PAYMENT_SEEDS) }, (_, k) => k + 1)
const DAY = { ttl: '24h' } as const
const ignore = () => undefined

/** Three hosts, a database, and an account for each payment. */
class Merchant {
  readonly paid = new Set<number>()
  readonly frozen = new Set()
  readonly #database = new Database(':memory:')
  readonly #guard = sqliteGuard(this.#database)
  #sleepers = []

  constructor(
    readonly t,
    readonly hosts,
    readonly random: Random,
  ) {}

  async open(): Promise<void> {
    this.#database.exec('create table charges (account int)')
    await this.#guard.install()
  }

  charges(account: number): number {
    return this.#database.prepare('select count(*) as n from charges where account = ?').get(account).n
  }

  /** A host may freeze before and after the commit. The provider may decline, and the reply to the commit may be lost. */
  async pay(host, account: number, claim?): Promise<unknown> {
    await this.sleep(this.random.pick([0, 5, 500]), host)
    const isDeclined = this.random.chance(0.1)
    const charge = (database) => {
      if (isDeclined) throw withOutcome(new Error('declined'), 'notDone')
      database.exec(`insert into charges values (${account})`)
    }
    if (claim === undefined) charge(this.#database)
    else await this.#guard.transaction(claim, charge)
    await this.sleep(this.random.pick([0, 5, 500]), host)
    if (this.random.chance(0.05)) throw withOutcome(new Error('the reply to the commit was lost'), 'unknown')
    return this.random.pick(['paid', 'paid', 7n, 'x'.repeat(1_000), 'x'.repeat(20_000)])
  }

  sleep(ms: number, host?): Promise<void> {
    return new Promise((wake) => this.#sleepers.push({ atMs: this.t.now.getTime() + ms, host, wake }))
  }

  /** Calls `attempt` on one host after another, until it says `paid` or `stop`. */
  async retry(account: number, attempt): Promise<void> {
    for (let left = 8; left > 0; left--) {
      const host = this.random.pick(this.hosts)
      await this.sleep(this.random.pick([0, 300, 5_000]), host)
      const answer = await attempt(host)
      if (answer === 'paid') this.paid.add(account)
      if (answer !== 'again') return
    }
  }

  /** The first steps are short, so that the next fault can strike between a request and its reply. */
  async pass(ms: number): Promise<void> {
    for (let leftMs = ms, stepMs = 2; leftMs > 0; leftMs -= stepMs, stepMs = Math.min(2 * stepMs, 500)) {
      const nowMs = this.t.now.getTime()
      const due = this.#sleepers.filter(({ atMs, host }) => atMs <= nowMs && !this.frozen.has(host))
      this.#sleepers = this.#sleepers.filter((sleeper) => !due.includes(sleeper))
      for (const { wake } of due) wake()
      await this.t.advance(Math.min(stepMs, leftMs))
    }
  }
}

const FAULTS = {
  async outage({ t, random }, pass) {
    await t.killLeader()
    await pass(random.pick([500, 12_000, 70_000]))
    await t.restartNodes()
  },
  async 'lost replies'({ t, hosts, random }, pass) {
    const host = random.pick(hosts)
    t.cutOff(host)
    await pass(random.pick([10, 300]))
    await t.reconnect(host)
  },
  async 'full quota'({ t, hosts, random }, pass) {
    await t.advanceUntil(hosts[0].setResultQuota(random.pick([1, 400, 2_000])))
    await pass(2_000)
    await t.advanceUntil(hosts[0].setResultQuota(1_000_000))
  },
  async partition({ t, hosts, random }, pass) {
    const host = random.pick(hosts)
    t.cutOff(host)
    await pass(random.pick([12_000, 30_000]))
    await t.reconnect(host)
  },
  async freeze({ t, hosts, random, frozen }, pass) {
    const host = random.pick(hosts)
    t.freeze(host)
    frozen.add(host)
    await pass(random.pick([1_000, 12_000, 30_000]))
    frozen.delete(host)
    await t.thaw(host)
  },
}
const ALL_FAULTS = Object.keys(FAULTS)
/** A wrapper that takes over from a lost host is safe only while no host stays away for longer than the lock delay. */
const HOSTS_STAY = ['outage', 'lost replies', 'full quota']

/** With a key, a retry is always safe. */
const withKey = (call) =>
  call.then(
    () => 'paid',
    (error) => (outcomeOf(error) === 'done' ? 'paid' : 'again'),
  )
const twice = (merchant, account, attempt) =>
  Promise.all([merchant.retry(account, attempt), merchant.retry(account, attempt)])

const throughOnce = (options) => (merchant, account) =>
  twice(merchant, account, (host) =>
    withKey(
      host.once(`pay/${account}`, (claim) => merchant.pay(host, account, claim), { ...DAY, ...options }),
    ),
  )

const throughSchedule = (timesAt) => async (merchant, account) => {
  const options = { ...timesAt(merchant.t.now), onError: ignore }
  for (const host of merchant.hosts)
    host.schedule(`pay/${account}`, options, async (run) => {
      await merchant.pay(host, account, run)
      merchant.paid.add(account)
    })
}

const WRAPPERS = {
  'withLock and a guard': (merchant, account) =>
    merchant.retry(account, (host) =>
      host
        .withLock(`pay/${account}`, (lock) => merchant.pay(host, account, lock))
        .then(
          () => 'paid',
          (error) => {
            if (outcomeOf(error) === 'done') return 'paid'
            // The work has one step that writes, so its outcome counts.
            return (error.innerOutcome ?? outcomeOf(error)) === 'notDone' ? 'again' : 'stop'
          },
        ),
    ),

  once: throughOnce({}),

  'repeatable once': throughOnce({ strict: false }),

  consumeOnce: (merchant, account) =>
    twice(merchant, account, (host) => {
      const options = { key: () => `pay/${account}`, onError: ignore, ...DAY }
      return consumeOnce(host, options, () => merchant.pay(host, account))({}).then(
        () => 'paid',
        () => 'again',
      )
    }),

  bullmqProcessor: (merchant, account) =>
    merchant.retry(account, (host) =>
      bullmqProcessor(host, { name: () => `pay/${account}` }, (_job, lock) =>
        merchant.pay(host, account, lock),
      )({
        moveToDelayed: async () => {},
      })
        .then((result) => void JSON.stringify(result))
        .then(
          () => 'paid',
          ({ name }) => (name === 'UnrecoverableError' ? 'stop' : 'again'),
        ),
    ),

  idempotencyMiddleware: (merchant, account) =>
    twice(
      merchant,
      account,
      (host) =>
        new Promise((resolve) => {
          const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', url: '/' })
          request.headers['idempotency-key'] = merchant.random.pick([`${account}`, `"${account}"`])
          const response = new ServerResponse(request)
          const end = response.end.bind(response)
          response.end = (...args) => {
            resolve(response.statusCode === 201 ? 'paid' : 'again')
            return end(...args)
          }
          const reply = (status, body = '') => response.headersSent || response.writeHead(status).end(body)
          void merchant
            .sleep(merchant.random.pick([300, 60_000, 60_000, 60_000]), host)
            .then(() => reply(503))
          idempotencyMiddleware(host, { scope: () => 'pay', onError: ignore })(request, response, (error) =>
            error
              ? reply(500)
              : merchant.pay(host, account).then(
                  (result) => reply(201, String(result)),
                  () => reply(500),
                ),
          )
        }),
    ),

  'a cron schedule': throughSchedule((now) => {
    const due = new Date(now.getTime() + 1_001)
    return { cron: `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *` }
  }),

  'a schedule with a period': throughSchedule(() => ({ every: '24h' })),
}
const TAKE_OVER = ['repeatable once', 'a schedule with a period']

async function play(name: string, seed: number) {
  const random = new Random(seed)
  await using t = await testCluster({ seed, nodes: 1 })
  const merchant = new Merchant(t, [await t.connect(), await t.connect(), await t.connect()], random)
  await merchant.open()
  const faults = TAKE_OVER.includes(name) ? HOSTS_STAY : ALL_FAULTS
  const story = []
  let accounts = 0
  let unfinished = 0
  for (let round = 0; round < 3; round++) {
    for (let k = 0; k < 4; k++) {
      unfinished++
      void WRAPPERS[name](merchant, accounts++).then(() => unfinished--)
    }
    await merchant.pass(random.pick([3, 20, 400, 1_100]))
    story.push(random.pick(faults))
    await FAULTS[story.at(-1)](merchant, (ms) => merchant.pass(ms))
  }
  await merchant.pass(25_000)
  for (let k = 0; k < 30 && unfinished > 0; k++) await merchant.pass(10_000)
  assert.equal(unfinished, 0, `seed ${seed} (${story}): every caller gets an answer`)
  for (let account = 0; account < accounts; account++) {
    const charges = merchant.charges(account)
    const isRight = merchant.paid.has(account) ? charges === 1 : charges <= 1
    assert.ok(isRight, `seed ${seed} (${story}): account ${account} has ${charges} charges`)
  }
  return merchant.paid.size / accounts
}

describe('an account is charged at most once, and exactly once if the caller gets a confirmation', () => {
  for (const name of Object.keys(WRAPPERS))
    it(`through ${name}`, async (context) => {
      let share = 0
      for (const seed of SEEDS) share += (await play(name, seed)) / SEEDS.length
      context.diagnostic(`${Math.round(100 * share)}% of the payments were confirmed`)
      assert.ok(share > 0.25, 'a wrapper that refuses everything would be safe, too')
    })
})
