import { EventEmitter, once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { within } from '../../support/harness/eventually.js'
import type { MonthLedger } from './ledger.js'

const NEXT_CHARGE_MS = 60_000
/** A charge that an event has waited for takes this long, so that the event happens during it. */
const AWAITED_CHARGE_MS = 1_500
/** This is within the shop's timeout, but longer than a shutdown waits without `finishMs`. */
const SLOW_CHARGE_MS = 6_000
/** No second request waits for a charge of this card. One that did would rightly give up during a slow charge. */
export const LONE_CARD = 'lone'

/** A payment provider that knows no idempotency key: each call moves money, before it is answered. */
export class Provider implements AsyncDisposable {
  readonly #server = createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
    this.#serve(request, response).catch(() => response.destroy())
  })
  readonly #charging = new EventEmitter()
  /** It still moves money, but its answers have no receipt. */
  isGarbled = false

  constructor(
    readonly ledger: Pick<MonthLedger, 'charges' | 'payouts'>,
    readonly random: () => number,
  ) {}

  /** Returns the URL, to which each shop appends its name. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Resolves with the next order that this shop charges, while the shop waits for the receipt. */
  async nextChargeOf(shop: string): Promise<number> {
    const [order] = await within(`${shop} charges a card`, NEXT_CHARGE_MS, once(this.#charging, shop))
    return order
  }

  /** Like `nextChargeOf`, but the receipt takes several seconds. */
  nextSlowChargeOf(shop: string): Promise<number> {
    return this.nextChargeOf(slowly(shop))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await once(this.#server.close(), 'close')
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [, shop, kind] = request.url!.split('/')
    const { order, card, cents, due } = (await json(request)) as Record<string, string>
    if (card === 'declined') return void response.writeHead(402).end()
    const { charges, payouts } = this.ledger
    const id = `receipt-${charges.length + payouts.length}`
    if (kind === 'payouts') payouts.push({ dueMs: Date.parse(due!), cents: Number(cents) })
    else charges.push({ id, order: Number(order), atMs: Date.now() })
    const answer = JSON.stringify(this.isGarbled ? {} : { id })
    const isAwaited = kind === 'charges' && this.#charging.emit(shop!, Number(order))
    const isSlow = card === LONE_CARD && this.#charging.emit(slowly(shop!), Number(order))
    await sleep(isSlow ? SLOW_CHARGE_MS : isAwaited ? AWAITED_CHARGE_MS : 50 + 500 * this.random())
    response.end(answer)
  }
}

function slowly(shop: string): string {
  return `${shop} slowly`
}
