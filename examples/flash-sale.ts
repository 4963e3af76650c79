/**
 * A flash sale: one ticket, 10,000 buyers at once over four connections. They are served in order of arrival. The first
 * one whose card is accepted gets the ticket, and all others are notified who did. Nobody polls.
 *
 *     node dist/examples/flash-sale.js ticket-1
 *
 * Run it again with the same ticket: all buyers learn that it was sold. Nodes: LOCKKEEPER_ADDRESSES, host:port with commas.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, NotDoneError } from 'lockkeeper'

const ADDRESSES = process.env.LOCKKEEPER_ADDRESSES ?? '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103'
const BUYERS = 10_000
const CONNECTIONS = 4
/** The cards of the first buyers are declined. */
const DECLINED = 12
const PAYMENT_MS = 20
const KEEP_MS = 3_600_000

interface Sale {
  readonly buyer: number
  readonly token: number
}

/** It declares that nothing was charged, so the next buyer gets a turn. After any other failure, nobody does. */
class CardDeclined extends NotDoneError {}

const [ticket = 'ticket-1'] = process.argv.slice(2)
const keepers = await Promise.all(
  Array.from({ length: CONNECTIONS }, (_, k) => connect(ADDRESSES, { label: `shop ${k}` })),
)
const sinceMs = performance.now()
const replies = await Promise.all(Array.from({ length: BUYERS }, (_, buyer) => buy(buyer)))
const seconds = ((performance.now() - sinceMs) / 1_000).toFixed(1)

const sales = replies.filter((sale) => sale !== undefined)
const owners = new Set(sales.map(({ buyer }) => buyer))
const others = sales.length - owners.size
console.log(
  `${ticket} belongs to ${[...owners].join(' and ')}; ${others} others were notified in ${seconds} s`,
)
await Promise.all(keepers.map((keeper) => keeper.close()))

/** Resolves with the buyer who has the ticket, or with nothing if the card of this buyer was declined. */
async function buy(buyer: number): Promise<Sale | undefined> {
  const keeper = keepers[buyer % CONNECTIONS]!
  try {
    return await keeper.once(ticket, ({ token }) => pay(buyer, token), { ttl: `${KEEP_MS}ms` })
  } catch (error) {
    if (error instanceof CardDeclined) return undefined
    throw error
  }
}

/** Runs for one buyer at a time. If this program failed here, the ticket would stay unsold until somebody has checked the payment. */
async function pay(buyer: number, token: number): Promise<Sale> {
  await sleep(PAYMENT_MS)
  if (buyer < DECLINED) {
    console.log(`buyer ${buyer}, token ${token}: card declined`)
    throw new CardDeclined('the card was declined')
  }
  console.log(`buyer ${buyer}, token ${token}: paid`)
  return { buyer, token }
}
