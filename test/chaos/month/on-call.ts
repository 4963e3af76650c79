import { setTimeout as sleep } from 'node:timers/promises'
import type pg from 'pg'
import { eventually } from '../../support/harness/eventually.js'
import { blocksOf } from '../../support/pages.js'
import type { MonthLedger } from './ledger.js'
import type { MonthNodes } from './nodes.js'

const LISTED_MS = 45_000

interface ListedKey {
  readonly unknownKey: string
  readonly description?: string
}

/** The operator who follows "When an outcome is unknown" on the page of the shop. */
export class OnCall {
  constructor(
    readonly ledger: MonthLedger,
    readonly nodes: MonthNodes,
    readonly pool: pg.Pool,
  ) {}

  /** Adds the keys that have become unknown since `fromMs` to the ledger, and returns all unknown keys. */
  async look(fromMs: number): Promise<ListedKey[]> {
    const listed = await this.nodes.list<ListedKey>('locks --unknown')
    for (const { unknownKey: key, description } of listed)
      if (!this.ledger.unknownKeys.some((known) => known.key === key))
        this.ledger.unknownKeys.push({ key, description, fromMs, toMs: Date.now() })
    return listed
  }

  /** Waits until a key of this order is listed. If none is, that is a finding. */
  async findKeyOf(order: number): Promise<void> {
    const fromMs = Date.now()
    await eventually(`"locks --unknown" shows order ${order}`, LISTED_MS, async () => {
      await sleep(2_000)
      return (await this.look(fromMs)).find(({ description }) => description === `order ${order}`)
    }).catch(({ message }) => this.ledger.findings.push(message))
  }

  /** Asks the provider about each unknown key, and settles it. */
  async settleKeys(fromMs: number): Promise<void> {
    const { charges, payouts } = this.ledger
    for (const { unknownKey, description } of await this.look(fromMs)) {
      const isDone =
        charges.some(({ order }) => description === `order ${order}`) ||
        payouts.some(({ dueMs }) => unknownKey.endsWith(new Date(dueMs).toISOString()))
      try {
        await this.nodes.operate('lockkeeper settle "$@"', unknownKey, isDone ? '--done' : '--not-done')
      } catch (error) {
        // A shop that was frozen may have stored its response meanwhile.
        if ((await this.look(fromMs)).some((key) => key.unknownKey === unknownKey)) throw error
      }
    }
  }

  /** Lists the failed payouts, and closes the open attempts, with the statements of the page. No payment may be in progress. */
  async closeAttempts(): Promise<void> {
    const [list, close, listPayouts] = blocksOf('examples/shop/README.md', { language: 'sql' }).map(
      ({ code }) => code,
    )
    for (const { due } of (await this.pool.query(listPayouts!)).rows)
      this.ledger.listedPayouts.push(due.getTime())
    for (const { id, attempt } of (await this.pool.query(list!)).rows) {
      const charge = this.ledger.charges.find(({ order }) => order === Number(id))
      this.ledger.listedOrders.push(Number(id))
      await this.pool.query(
        close!
          .replace("'RECEIPT'", charge ? `'${charge.id}'` : 'null')
          .replace('ORDER', id)
          .replace('TOKEN', attempt),
      )
    }
  }
}
