/**
 * Well-behaved clients, in a process of their own so that only the nodes can slow them down. The library takes and
 * releases a lock twenty times a second, and a client of each protocol keeps one at the attacked node. The argument is
 * a `BystanderPlan`. The process replies to each message with a report of the time since the last one.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../src/client/index.js'
import { quantile } from '../bench/quantile.js'
import type { Endpoint } from './clients/endpoint.js'
import type { CallFailure, GrantedLock, LockClient } from './clients/lock-client.js'
import { PROTOCOLS } from './clients/protocols.js'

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
  /** The clients that have lost their session, lease or key. */
  readonly lost: readonly string[]
}

const PAUSE_MS = 50

const { library, endpoints }: BystanderPlan = JSON.parse(process.argv[2]!)
const { address, ...options } = library
let tookMs: number[] = []
const lost: string[] = []
let isAsked = false

process.on('disconnect', () => process.exit())
process.on('message', () => {
  isAsked = true
})
const keeper = await connect(address, { ...options, connectTimeoutMs: 30_000 })
keeper.onSessionLost(() => lost.push('library'))
const renewers = await Promise.all(
  PROTOCOLS.map(({ name, connect }, k) => keepLock(name, connect(endpoints[k]!))),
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

/** Renews a lock three times in each TTL. The returned function resolves after one more renewal. */
async function keepLock(protocol: string, client: LockClient): Promise<() => Promise<void>> {
  const holding: GrantedLock = await client.take(`bystander-${protocol}`)
  const renew = async (): Promise<void> => {
    try {
      await holding.extend()
    } catch (failure) {
      const { code } = failure as CallFailure
      if (code === 'NOT_HELD' || code.startsWith('SESSION_')) lost.push(protocol)
      else await sleep(PAUSE_MS).then(renew)
    }
  }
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
  process.send!({ p99Ms, maxMs, lost: lost.splice(0) } satisfies BystanderReport)
  tookMs = []
  isAsked = false
}
