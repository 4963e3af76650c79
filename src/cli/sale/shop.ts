import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'

/** What a server writes when it has sold an item. */
export interface StockWrite {
  readonly buyer: number
  /** What is left, as the server has computed it. */
  readonly stock: number
  /** The fencing token of its lock; 0 without a lock. */
  readonly token: number
}

export interface ShopOptions {
  readonly stock: number
  /** Refuse a write with a smaller token than the greatest one so far. */
  readonly checksTokens: boolean
  /** A server has read the stock, and will sell an item. */
  readonly onRead: (server: number) => void
}

const KEEP_ALIVE_MS = 60_000

/** The database of the shop, with one number that all servers read and write: how many items are left. */
export class Shop implements AsyncDisposable {
  readonly #options: ShopOptions
  readonly #server: Server
  #stock: number
  #greatestToken = 0
  readonly #buyers = new Set<number>()
  #lateWrites = 0

  private constructor(options: ShopOptions) {
    this.#options = options
    this.#stock = options.stock
    // A server that was frozen continues on its connection.
    this.#server = createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
      this.#replyTo(request).then(
        (reply) => response.end(JSON.stringify(reply)),
        () => response.writeHead(400).end(),
      )
    })
  }

  static async open(options: ShopOptions): Promise<Shop> {
    const shop = new Shop(options)
    await new Promise<void>((resolve) => shop.#server.listen(0, '127.0.0.1', resolve))
    return shop
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** How many buyers have paid, and were promised an item. */
  get sold(): number {
    return this.#buyers.size
  }

  /** Writes with a token that was older than one before. */
  get lateWrites(): number {
    return this.#lateWrites
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  /** The stock, or whether a write was accepted. */
  async #replyTo(request: IncomingMessage): Promise<number | boolean> {
    if (request.method === 'PUT') return this.#write((await jsonOf(request)) as StockWrite)
    const query = new URL(request.url!, this.url).searchParams
    return this.#read(Number(query.get('server')), Number(query.get('token')))
  }

  /** Stores the token too. Otherwise an earlier holder could still write between this read and the write that is based on it. */
  #read(server: number, token: number): number {
    this.#greatestToken = Math.max(this.#greatestToken, token)
    if (this.#stock > 0) this.#options.onRead(server)
    return this.#stock
  }

  #write({ buyer, stock, token }: StockWrite): boolean {
    const isLate = token < this.#greatestToken
    if (isLate) this.#lateWrites++
    if (isLate && this.#options.checksTokens) return false
    this.#greatestToken = Math.max(this.#greatestToken, token)
    this.#stock = stock
    this.#buyers.add(buyer)
    return true
  }
}

async function jsonOf(request: IncomingMessage): Promise<unknown> {
  const pieces: Buffer[] = []
  for await (const piece of request) pieces.push(piece as Buffer)
  return JSON.parse(Buffer.concat(pieces).toString())
}
