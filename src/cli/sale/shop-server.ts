import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Keeper, LockkeeperError } from '../../client/index.js'
import { serve } from '../local-cluster/remote-process.js'
import type { StockWrite } from './shop.js'

/**
 * A shop server's process. To sell an item, it reads the stock, takes the payment, and writes the stock. It
 * never checks that it still holds the lock, because it could lose it right after the check.
 */

const PAYMENT_MS = 3
const LOCK_NAME = 'sale/stock'

const [addresses, server, ttlMs, shop, locks] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
]
let connecting: Promise<Keeper> | undefined

export type PurchaseResult = 'sold' | 'sold out' | 'failed'

const methods = {
  /** After `failed`, the buyer has not paid and can try again. */
  async buy(buyer: number): Promise<PurchaseResult> {
    try {
      const lock = locks === 'true' ? await (await keeper()).lock(LOCK_NAME) : undefined
      const result = await sell(buyer, lock?.token ?? 0)
      await lock?.release()
      return result
    } catch (error) {
      if (error instanceof LockkeeperError) return 'failed'
      throw error
    }
  },
}
export type ShopServerMethods = typeof methods

/**
 * Connects on first use. After a failure, which a short TTL on a busy machine can cause, the next call tries
 * again.
 */
function keeper(): Promise<Keeper> {
  // Clear `tls` and `token`, because credentials in the environment are for another cluster.
  const options = {
    label: `server ${server}`,
    ttlMs: Number(ttlMs),
    maxStallMs: Number(ttlMs),
    tls: '',
    token: '',
  }
  connecting ??= connect(addresses, options).catch((error) => {
    connecting = undefined
    throw error
  })
  return connecting
}

async function sell(buyer: number, token: number): Promise<PurchaseResult> {
  const stock = (await (await fetch(`${shop}?server=${server}&token=${token}`)).json()) as number
  if (stock === 0) return 'sold out'
  await sleep(PAYMENT_MS)
  const write: StockWrite = { buyer, stock: stock - 1, token }
  const response = await fetch(shop, { method: 'PUT', body: JSON.stringify(write) })
  return (await response.json()) === true ? 'sold' : 'failed'
}

serve(methods)
