/**
 * A well-behaved client, in a process of its own so that only the nodes can slow it down. It takes and releases a lock
 * twenty times a second. Its arguments are the addresses and the label of its session. It replies to each message with
 * a report of the time since the last one.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../src/client/index.js'
import { quantile } from '../bench/quantile.js'

export interface BystanderReport {
  /** The latency of one acquire and its release. */
  readonly p99Ms: number
  readonly maxMs: number
  readonly sessionsLost: number
}

const TTL_MS = 5_000
const PAUSE_MS = 50

const [addresses = '', label = ''] = process.argv.slice(2)
let tookMs: number[] = []
let sessionsLost = 0
let isAsked = false

process.on('disconnect', () => process.exit())
process.on('message', () => {
  isAsked = true
})
const keeper = await connect(addresses, { ttlMs: TTL_MS, label, connectTimeoutMs: 30_000 })
keeper.onSessionLost(() => sessionsLost++)
for (;;) {
  // A report follows a whole cycle that began after the question, so it includes what was in progress.
  const isLast = isAsked
  const beganMs = performance.now()
  while (!(await cycle())) await sleep(PAUSE_MS)
  tookMs.push(performance.now() - beganMs)
  if (isLast) report()
  await sleep(PAUSE_MS)
}

function cycle(): Promise<boolean> {
  return keeper
    .lock(label)
    .then((lock) => lock.release())
    .then(
      () => true,
      () => false,
    )
}

function report(): void {
  const ascending = tookMs.sort((a, b) => a - b)
  const [p99Ms = 0, maxMs = 0] = [0.99, 1].map((share) => Math.round(quantile(ascending, share)))
  process.send!({ p99Ms, maxMs, sessionsLost } satisfies BystanderReport)
  tookMs = []
  sessionsLost = 0
  isAsked = false
}
