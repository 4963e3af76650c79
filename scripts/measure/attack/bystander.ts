/**
 * Well-behaved clients, in a process of their own so that only the nodes can slow them down. The library takes and
 * releases a lock twenty times a second, and a client of each protocol keeps one at the attacked node. The argument is
 * a `BystanderPlan`. The process replies to each message with a report of the time since the last one.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../src/client/index.js'
import type { Endpoint } from '../../cluster/protocols/endpoint.js'
import type { CallFailure, GrantedLock, LockClient } from '../../cluster/protocols/lock-client.js'
import { PROTOCOLS } from '../../cluster/protocols/protocols.js'
import { quantile } from '../bench/quantile.js'

export interface BystanderPlan {
  /** Its address lists all nodes. */
  readonly library: Endpoint
  /** In the order of `PROTOCOLS`. */
  readonly endpoints: readonly Endpoint[]
}

export interface BystanderReport {
  /** The latency of one acquire and its release. */
  readonly p99Ms: number
  readonly maxMs: number
  /** The slowest renewal at the attacked node, in any protocol. */
  readonly renewalMs: number
  /** Each says which client has lost its lock, or was refused a renewal. */
  readonly problems: readonly string[]
}

const PAUSE_MS = 50

const { library, endpoints }: BystanderPlan = JSON.parse(process.argv[2]!)
const { address, ...options } = library
let tookMs: number[] = []
const problems: string[] = []
let renewalMs = 0
let isAsked = false

process.on('disconnect', () => process.exit())
process.on('message', () => {
  isAsked = true
})
const keeper = await connect(address, { ...options, connectTimeoutMs: 30_000 })
keeper.onSessionLost(() => problems.push('the library has lost its session'))
const renewers = await Promise.all(
  PROTOCOLS.map(({ name, connect }, k) => keepLock(name, () => connect(endpoints[k]!))),
)
for (;;) {
  // A report follows a whole cycle that began after the question, so it includes what was in progress.
  const isLast = isAsked
  const beganMs = performance.now()
  while (!(await cycle())) await sleep(PAUSE_MS)
  tookMs.push(performance.now() - beganMs)
  if (isLast) await Promise.all(renewers.map((renew) => renew())).then(report)
  await sleep(PAUSE_MS)
}

/** Renews a lock as often as the library does. The returned function resolves after one more renewal. */
async function keepLock(protocol: string, connect: () => LockClient): Promise<() => Promise<void>> {
  let client = connect()
  let lock: GrantedLock | undefined
  let last = Promise.resolve()
  const attempt = async (): Promise<void> => {
    try {
      lock ??= await client.take(`bystander-${protocol}`)
      await lock.extend()
    } catch (failure) {
      const { code } = failure as CallFailure
      if (code === 'BUSY' || code === 'LIMIT') problems.push(`the ${protocol} bystander was refused`)
      if (code !== 'NOT_HELD' && !code.startsWith('SESSION_')) return await sleep(PAUSE_MS).then(attempt)
      problems.push(`the ${protocol} bystander has lost its lock`)
      client.close()
      client = connect()
      lock = undefined
    }
  }
  // One renewal at a time, as libraries do.
  const renew = (): Promise<void> => {
    const dueMs = performance.now()
    last = last.then(attempt).then(() => {
      renewalMs = Math.max(renewalMs, Math.round(performance.now() - dueMs))
    })
    return last
  }
  await renew()
  setInterval(renew, options.ttlMs / 3)
  return renew
}

function cycle(): Promise<boolean> {
  return keeper
    .lock('bystander')
    .then((lock) => lock.release())
    .then(
      () => true,
      () => false,
    )
}

function report(): void {
  const ascending = tookMs.sort((a, b) => a - b)
  const [p99Ms = 0, maxMs = 0] = [0.99, 1].map((share) => Math.round(quantile(ascending, share)))
  process.send!({ p99Ms, maxMs, renewalMs, problems: problems.splice(0) } satisfies BystanderReport)
  tookMs = []
  renewalMs = 0
  isAsked = false
}
