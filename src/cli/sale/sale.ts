import { setTimeout as sleep } from 'node:timers/promises'
import { RemoteProcess } from '../local-cluster/remote-process.js'
import { Shop } from './shop.js'
import type { PurchaseResult, ShopServerMethods } from './shop-server.js'

export interface SaleOptions {
  readonly buyers: number
  readonly stock: number
  readonly servers: number
  /** Of the sessions of the servers, in ms. */
  readonly ttlMs: number
  /** How many servers freeze, and how many crash, while they sell an item. */
  readonly pauses: number
  readonly crashes: number
}

/** `none`: servers do not wait for each other. `lock`: they do, and nobody checks the token. */
export type Protection = 'none' | 'lock' | 'fencing'

export interface SaleState {
  readonly protection: Protection
  readonly sold: number
  /** Sold, and not there. */
  readonly oversold: number
  /** Writes of servers that had lost the lock. */
  readonly lateWrites: number
  /** Buyers who have an answer. */
  readonly served: number
}

/** Purchases in progress at each server. */
const BUYERS_AT_ONCE = 8
/** Of the TTL, and beyond that in ms: a server freezes for so long that others can sell meanwhile. */
const PAUSE_TTLS = 2
const PAUSE_MS = 500
/** How often a buyer tries again. */
const ATTEMPTS_MAX = 20

type ShopServer = RemoteProcess<ShopServerMethods>

/** A sale with real server processes, some of which freeze or crash in the middle of a purchase. */
export class Sale {
  readonly #options: SaleOptions
  readonly #protection: Protection
  readonly #addresses: string
  readonly #servers = new Map<number, ShopServer>()
  /** What will happen to the servers, in this order. */
  readonly #faults: ('pause' | 'crash')[]
  #shop: Shop | undefined
  #served = 0
  #begunFaults = 0

  /** `addresses`: of the cluster. */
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

  /** Resolves when every buyer has an answer. All processes have ended then, also if `signal` is aborted. */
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

  /** The server has read the stock, and has yet to write it: the worst moment. Faults are spread over the sale. */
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
