/**
 * Workers divide 64 shards, and take over those of a worker that has died. Each shard is a lock. A group says how many workers
 * there are, and so how many shards each should have. Workers may disagree on that for a moment, but never hold the same shard.
 *
 *     node dist/examples/shard-worker.js host-a
 *     node dist/examples/shard-worker.js host-b          in another terminal
 *
 * Nodes: LOCKKEEPER_ADDRESSES, host:port with commas.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Held, type Lock, LockkeeperError, releaseOnShutdown } from 'lockkeeper'

const ADDRESSES = process.env.LOCKKEEPER_ADDRESSES ?? '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103'
const SHARDS = Array.from({ length: 64 }, (_, number) => `orders/shard-${number}`)

const [host] = process.argv.slice(2)
if (host === undefined) throw new Error('usage: shard-worker.js HOST')

await using keeper = await connect(ADDRESSES, { label: host, ttlMs: 5_000 })
releaseOnShutdown(keeper)
const stopping = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stopping.abort())
const workers = keeper.group('orders/workers')
let membership: Held | undefined
let shards: Lock[] = []

while (!stopping.signal.aborted) {
  const before = shards.length
  await rebalance().catch((error: unknown) => {
    if (!(error instanceof LockkeeperError)) throw error
    console.error(`${host} will try again: ${error.message}`)
  })
  if (shards.length !== before) console.log(`${host} has ${shards.length} shards`)
  // Process a batch of each shard here. Pass on its `signal`, and send its `token` with every write.
  await sleep(500)
}
// The last batch has ended, so others may take over.
await Promise.all(shards.map((shard) => shard.release()))

async function rebalance(): Promise<void> {
  shards = shards.filter(({ state }) => state !== 'lost')
  if (membership === undefined || membership.state === 'lost') membership = await workers.join(host)
  const share = Math.ceil(SHARDS.length / (await workers.members()).length)
  await Promise.all(shards.splice(share).map((shard) => shard.release()))
  if (shards.length < share)
    shards.push(...(await keeper.tryLockAny(SHARDS, { count: share - shards.length })))
}
