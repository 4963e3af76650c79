import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'

export interface StockWrite {
  readonly buyer: number
  /** The remaining stock, as the server computed it. */
  readonly stock: number
  /** The server's fencing token, or 0 without a lock. */
  readonly token: number
}

export interface ShopOptions {
  readonly stock: number
  /** If true, the shop refuses writes with a token below the greatest so far. */
  readonly checksTokens: boolean
  /** Called when a server has read the stock and is about to sell an item. */
  readonly onRead: (server: number) => void
}

const KEEP_ALIVE_MS = 60_000

/** The shop's database. All servers read and write its one value, the remaining stock. */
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
    // Use a long keep-alive, because a frozen server resumes on its old connection.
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

  /** The number of writes with an outdated token. */
  get lateWrites(): number {
    return this.#lateWrites
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  /** Resolves with the stock for a read. For a write, resolves with true if it was accepted. */
  async #replyTo(request: IncomingMessage): Promise<number | boolean> {
    if (request.method === 'PUT') return this.#write((await jsonOf(request)) as StockWrite)
    const query = new URL(request.url!, this.url).searchParams
    return this.#read(Number(query.get('server')), Number(query.get('token')))
  }

  /**
   * A read records its token too. Otherwise an earlier holder's write would be accepted between this read and
   * the reader's own write.
   */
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
