/**
 * Workers divide 64 shards, and each shard stays with its owner through a deployment. Every worker gets the ids of all, and derives the owners
 * from them. The shards of a worker that is gone rest for the grace period, and only then do the others take over.
 *
 * Each shard is a lock, and a group shows who is there. Workers may disagree on an owner for a moment, but never hold the same shard.
 *
 *     node dist/examples/shard-worker.js host-a host-a,host-b
 *     node dist/examples/shard-worker.js host-b host-a,host-b          in another terminal
 *
 * Nodes: LOCKKEEPER_ADDRESSES, host:port with commas.
 */
import { hash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Held, type Lock, LockkeeperError, releaseOnShutdown } from 'lockkeeper'

const ADDRESSES = process.env.LOCKKEEPER_ADDRESSES ?? '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103'
const SHARDS = Array.from({ length: 64 }, (_, number) => `orders/shard-${number}`)

const [self = '', list = '', grace = '60000'] = process.argv.slice(2)
const ids = list.split(',')
/** This must be longer than the restart of a worker takes. */
const graceMs = Number(grace)
if (self === '' || !ids.includes(self) || !(graceMs >= 0))
  throw new Error('usage: shard-worker.js ID ID,ID,… [GRACE_MS], and the list includes the first ID')

await using keeper = await connect(ADDRESSES, { label: self, ttlMs: 5_000 })
releaseOnShutdown(keeper)
const stopping = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stopping.abort())
const workers = keeper.group('orders/workers')
let membership: Held | undefined
/** This says when this worker first missed each of the others that are gone. */
const missedAtMs = new Map<string, number>()
let shards: Lock[] = []

while (!stopping.signal.aborted) {
  const before = shards.length
  await rebalance().catch((error: unknown) => {
    if (!(error instanceof LockkeeperError)) throw error
    console.error(`${self} will try again: ${error.message}`)
  })
  if (shards.length !== before) console.log(`${self} has ${shards.length} shards`)
  // Process a batch of each shard here. Pass on its `signal`, and send its `token` with every write.
  await sleep(500)
}
// The last batch has ended, so the next process with this id can have the shards at once.
await Promise.all(shards.map((shard) => shard.release()))

async function rebalance(): Promise<void> {
  shards = shards.filter(({ state }) => state !== 'lost')
  const candidates = await findCandidates()
  const own = SHARDS.filter((name) => ownerOf(name, candidates) === self)
  const surplus = shards.filter(({ name }) => !own.includes(name))
  shards = shards.filter(({ name }) => own.includes(name))
  await Promise.all(surplus.map((shard) => shard.release()))
  const missing = own.filter((name) => !shards.some((shard) => shard.name === name))
  if (missing.length > 0) shards.push(...(await keeper.tryLockAny(missing, { count: missing.length })))
}

/** Returns the workers that are there, or are gone for less than the grace period. */
async function findCandidates(): Promise<string[]> {
  if (membership === undefined || membership.state === 'lost') {
    membership = await workers.join(self)
    // After an outage of the cluster, the others need time to come back too.
    missedAtMs.clear()
  }
  const present = new Set([self, ...(await workers.members()).map(({ data }) => data)])
  const nowMs = performance.now()
  for (const id of ids) {
    if (present.has(id)) missedAtMs.delete(id)
    else if (!missedAtMs.has(id)) missedAtMs.set(id, nowMs)
  }
  return ids.filter((id) => nowMs - (missedAtMs.get(id) ?? nowMs) <= graceMs)
}

/** The worker with the highest hash owns a shard (rendezvous hashing). So if a worker comes or goes, only its own shards move. */
function ownerOf(shard: string, candidates: readonly string[]): string {
  const score = (id: string): string => hash('sha256', `${shard} ${id}`)
  return candidates.reduce((best, id) => (score(id) > score(best) ? id : best))
}
