import { setTimeout as sleep } from 'node:timers/promises'
import { RemoteProcess } from '../local-cluster/remote-process.js'
import { Shop } from './shop.js'
import type { PurchaseResult, ShopServerMethods } from './shop-server.js'

export interface SaleOptions {
  readonly buyers: number
  readonly stock: number
  readonly servers: number
  /** The TTL of the servers' sessions. */
  readonly ttlMs: number
  /** How many servers freeze, and how many crash, while they sell an item. */
  readonly pauses: number
  readonly crashes: number
}

/**
 * With `none`, servers take no lock. With `lock`, they lock, but only with `fencing` does the shop check
 * tokens.
 */
export type Protection = 'none' | 'lock' | 'fencing'

export interface SaleState {
  readonly protection: Protection
  readonly sold: number
  /** The number of items sold beyond the stock. */
  readonly oversold: number
  /** The number of writes by servers that had lost the lock. */
  readonly lateWrites: number
  /** The number of buyers who got an answer. */
  readonly served: number
}

const BUYERS_AT_ONCE = 8
/** A server freezes for `PAUSE_TTLS` TTLs plus `PAUSE_MS`, long enough for others to sell meanwhile. */
const PAUSE_TTLS = 2
const PAUSE_MS = 500
const ATTEMPTS_MAX = 20

type ShopServer = RemoteProcess<ShopServerMethods>

/** A sale with real server processes, some of which freeze or crash in the middle of a purchase. */
export class Sale {
  readonly #options: SaleOptions
  readonly #protection: Protection
  readonly #addresses: string
  readonly #servers = new Map<number, ShopServer>()
  readonly #faults: ('pause' | 'crash')[]
  #shop: Shop | undefined
  #served = 0
  #begunFaults = 0

  constructor(options: SaleOptions, protection: Protection, addresses: string) {
    this.#options = options
    this.#protection = protection
    this.#addresses = addresses
    const { pauses, crashes } = options
    this.#faults = [...Array<'pause'>(pauses).fill('pause'), ...Array<'crash'>(crashes).fill('crash')]
  }

  get state(): SaleState {
    const { sold, lateWrites } = this.#shop ?? { sold: 0, lateWrites: 0 }
    const oversold = Math.max(0, sold - this.#options.stock)
    return { protection: this.#protection, sold, oversold, lateWrites, served: this.#served }
  }

  /** Resolves when every buyer has an answer or `signal` is aborted, and all server processes have ended. */
  async run(signal: AbortSignal): Promise<void> {
    const { buyers, servers, stock } = this.#options
    await using shop = await Shop.open({
      stock,
      checksTokens: this.#protection === 'fencing',
      onRead: (server) => this.#maybeDisturb(server),
    })
    this.#shop = shop
    let next = 0
    const serve = async (server: number): Promise<void> => {
      while (next < buyers && !signal.aborted) await this.#serve(server, next++, signal)
    }
    try {
      for (let server = 1; server <= servers; server++) this.#start(server)
      await Promise.all(
        [...this.#servers.keys()].flatMap((server) =>
          Array.from({ length: BUYERS_AT_ONCE }, () => serve(server)),
        ),
      )
    } finally {
      await Promise.all([...this.#servers.values()].map((server) => server[Symbol.asyncDispose]()))
    }
  }

  async #serve(server: number, buyer: number, signal: AbortSignal): Promise<void> {
    let result: PurchaseResult = 'failed'
    for (let attempt = 0; result === 'failed' && attempt < ATTEMPTS_MAX && !signal.aborted; attempt++)
      // If the server crashes, the buyer tries again.
      result = await this.#servers
        .get(server)!
        .call('buy', buyer)
        .catch(() => 'failed' as const)
    this.#served++
  }

  #start(server: number): void {
    const { ttlMs } = this.#options
    const args = [this.#addresses, server, ttlMs, this.#shop!.url, this.#protection !== 'none'].map(String)
    const module = new URL(import.meta.resolve('#shop-server'))
    this.#servers.set(server, new RemoteProcess(`server ${server}`, module, args))
  }

  /**
   * Injects the next fault, if it is due, at the worst moment: between a server's read and write of the
   * stock.
   */
  #maybeDisturb(server: number): void {
    const fault = this.#faults[this.#begunFaults]
    const due = (this.#options.stock * (this.#begunFaults + 1)) / (this.#faults.length + 1)
    if (fault === undefined || this.#shop!.sold < due) return
    this.#begunFaults++
    if (fault === 'pause') void this.#pause(this.#servers.get(server)!)
    else void this.#crash(server)
  }

  async #pause(server: ShopServer): Promise<void> {
    server.freeze()
    await sleep(PAUSE_TTLS * this.#options.ttlMs + PAUSE_MS)
    server.resume()
  }

  async #crash(server: number): Promise<void> {
    const crashed = this.#servers.get(server)!
    this.#start(server)
    await crashed[Symbol.asyncDispose]()
  }
}
