import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Keeper } from '../../../src/client/index.js'

const LABELS = [
  'checkout@web-1',
  'checkout@web-2',
  'checkout@web-3',
  'billing@worker-1',
  'billing@worker-2',
  'mailer@cron-1',
  'search@index-1',
  'search@index-2',
]

/** The clients of a shop, which use every kind of name. One of them never releases, so that a chain of waits grows behind it. */
export class ShopWorkload implements AsyncDisposable {
  readonly #clients: readonly Keeper[]
  readonly #end = new AbortController()

  private constructor(clients: readonly Keeper[]) {
    this.#clients = clients
    setMaxListeners(0, this.#end.signal)
  }

  static async start(addresses: string): Promise<ShopWorkload> {
    const clients = await Promise.all(LABELS.map((label) => connect(addresses, { label, ttlMs: 30_000 })))
    const workload = new ShopWorkload(clients)
    await workload.#claimAllKinds()
    workload.#keepBusy()
    return workload
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort()
    await Promise.all(this.#clients.map((client) => client.close()))
  }

  async #claimAllKinds(): Promise<void> {
    const [web1, web2, web3, billing1, billing2, mailer, search1, search2] = this.#clients
    await billing2!.lock('accounts/acme', { label: 'monthly statement' })
    await web1!.election('scheduler').campaign('10.0.4.11:8080')
    for (const client of [web1, web2, web3]) await client!.lock('catalog/prices', { mode: 'shared' })
    for (const client of [search1, search2]) await client!.group('indexers').join('ready')
    await web2!.once('charges/ch-7731', () => ({ status: 'paid', cents: 4_990 }), { ttl: '24h' })
    await mailer!.suspend('payouts/daily', { note: 'bank maintenance until noon' })
    this.#after(0, () => web2!.election('scheduler').campaign('10.0.4.12:8080'))
    this.#after(0, () => web1!.withLock('orders/42', { label: 'add item' }, () => this.#pause(9_000)))
    this.#after(2_000, () => web2!.withLock('orders/42', { label: 'apply coupon' }, () => this.#pause(7_000)))
    this.#after(5_000, async () => {
      await billing1!.lock('orders/42', { label: 'charge card' })
      await billing1!.lock('accounts/acme')
    })
    this.#after(12_000, () => web3!.lock('orders/42', { label: 'change address' }))
    this.#after(40_000, () => mailer!.lock('orders/42', { label: 'send receipt' }))
  }

  #keepBusy(): void {
    const [web1, web2, web3, , , mailer, search1, search2] = this.#clients
    for (const client of [search1, search2])
      this.#repeat(() =>
        client!.withLock('search/reindex', { label: 'merge segments' }, () => this.#pause(20_000)),
      )
    for (const client of [web1, web2, web3, mailer, search1])
      this.#repeat(async () => {
        await using _ = await client!.semaphore('payment-api', { capacity: 3 }).acquire()
        await this.#pause((260 + 200 * Math.sin(performance.now() / 7_000)) * (0.5 + Math.random()))
      })
    for (const client of [web1, web2, web3])
      this.#repeat(async () => {
        await client!.withLock('stock/sku-1042', () => this.#pause(20 + 20 * Math.random()))
        await this.#pause(70 + 50 * Math.sin(performance.now() / 5_000))
      })
  }

  #repeat(work: () => Promise<unknown>): void {
    this.#after(0, async () => {
      while (!this.#end.signal.aborted) await work()
    })
  }

  /** The work is expected to fail only when the clients are closed. */
  #after(delayMs: number, work: () => Promise<unknown>): void {
    this.#pause(delayMs)
      .then(work)
      .catch((error: unknown) => {
        if (!this.#end.signal.aborted) throw error
      })
  }

  #pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#end.signal })
  }
}
