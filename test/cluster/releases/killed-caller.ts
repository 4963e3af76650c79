/** A caller of `once` with the client of any release. Its arguments are that client's entry point, an address, a key and the ledger. */

import { once } from 'node:events'
import { appendFileSync } from 'node:fs'

const [client, address, key, ledger] = process.argv.slice(2) as [string, string, string, string]
const { connect } = await import(client)
const keeper = await connect(address, { ttlMs: 10_000, connectTimeoutMs: 60_000 })
const started = once(process, 'SIGUSR2')
console.log('connected')
await started
const charge = (): string => {
  appendFileSync(ledger, `${key}\n`)
  return 'first'
}
await keeper.once(key, charge, { ttl: '1h', strict: true, lockDelayMs: 1 })
console.log('returned')
await keeper.close()
