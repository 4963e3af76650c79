import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectOnlyTo } from '../../../scripts/cluster/client-proxies.js'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { eventually } from './eventually.js'
import { History, type Passage } from './history.js'
import { verify } from './verify.js'

const PREFIX = 'load/'
const NAMES = 6
const WORKERS_PER_KEEPER = 6
const CYCLES = 10
const WATCH_MS = 100
/** Longer than a killed node is down: a failover must only cause a delay. */
const TTL_MS = 30_000
const PROGRESS_MS = 20_000

/**
 * Many workers in several sessions that repeatedly acquire and release a few locks: two sessions follow the
 * leader, and one stays at each node whatever happens to it. Everything they do is in the history.
 */
export class Load implements AsyncDisposable {
  readonly history: History
  readonly keepers: readonly Keeper[]
  readonly #watcher: Keeper
  readonly #work: Promise<unknown>
  readonly #probes: Promise<Passage>[] = []
  #stopping = false
  readonly #cycles: number[]

  private constructor(history: History, keepers: readonly Keeper[], watcher: Keeper) {
    this.history = history
    this.keepers = keepers
    this.#watcher = watcher
    const workers = keepers.flatMap((keeper) => Array.from({ length: WORKERS_PER_KEEPER }, () => keeper))
    this.#cycles = workers.map(() => 0)
    this.#work = Promise.all([...workers.map((keeper, worker) => this.#toil(keeper, worker)), this.#watch()])
  }

  /** `stayAt`: the nodes that have a session of their own, which never moves. */
  static async start(cluster: LocalCluster, stayAt = cluster.nodes, ttlMs = TTL_MS): Promise<Load> {
    const { tls } = cluster
    const [watcher, ...keepers] = await Promise.all([
      connect(cluster.addresses, { label: 'watcher', tls, ttlMs, connectTimeoutMs: ttlMs }),
      connect(cluster.addresses, { label: 'free 1', tls, ttlMs }),
      connect(cluster.addresses, { label: 'free 2', tls, ttlMs }),
      ...stayAt.map(({ id }) => connectOnlyTo(cluster, id, { label: `only ${id}`, ttlMs })),
    ])
    return new Load(new History(), keepers, watcher!)
  }

  /** Resolves when every worker has completed ten cycles from now on. Rejects as soon as anything fails. */
  async progress(): Promise<void> {
    const before = [...this.#cycles]
    const allGotOn = (): true | undefined => {
      assert.deepEqual(this.history.failures, [])
      return this.#cycles.every((cycles, worker) => cycles >= before[worker]! + CYCLES) || undefined
    }
    try {
      await eventually('every worker makes progress', PROGRESS_MS, allGotOn)
    } catch (error) {
      // The last errors, if any. A worker may also have been overtaken repeatedly.
      const over = this.history.passages.filter(({ token, failure }) => (token ?? failure) !== undefined)
      assert.deepEqual(verify(over), [])
      throw error
    }
  }

  /** Acquires a free name in each session. Resolves after the first grant, with its duration in ms. */
  async firstGrant(name: string): Promise<number> {
    const startMs = performance.now()
    const passages = this.keepers.map((keeper, k) =>
      this.history.pass(keeper, `${name}/${k}`, async () => {}),
    )
    this.#probes.push(...passages)
    const { grantedMs = Number.POSITIVE_INFINITY } = await Promise.race(passages)
    return grantedMs - startMs
  }

  /** Resolves with what is left in the queues when every worker has completed its cycle. */
  async stop(): Promise<string[]> {
    this.#stopping = true
    await Promise.all([this.#work, ...this.#probes])
    const left: string[] = []
    for await (const { name } of this.#watcher.list()) left.push(name)
    return left
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping = true
    await Promise.all([...this.keepers, this.#watcher].map((keeper) => keeper.close()))
    await Promise.all([this.#work, ...this.#probes])
  }

  async #toil(keeper: Keeper, worker: number): Promise<void> {
    for (let k = worker; !this.#stopping; k++) {
      const { failure } = await this.history.pass(keeper, `${PREFIX}${k % NAMES}`, async () => {
        await sleep(k % 3)
      })
      // A worker that failed ends: the error is in the history, and would be repeated.
      if (failure !== undefined) return
      this.#cycles[worker]!++
    }
  }

  async #watch(): Promise<void> {
    while (!this.#stopping) {
      await this.history.watchQueues(this.#watcher, PREFIX).catch(() => undefined)
      await sleep(WATCH_MS)
    }
  }
}

/** Ends the load: all workers made progress, nothing failed, all promises were kept, and the queues are empty. */
export async function assertNothingLost(t: TestContext, load: Load): Promise<void> {
  await load.progress()
  const left = await load.stop()
  const { passages, failures } = load.history
  const queued = passages.filter(({ queuedMs }) => queuedMs !== undefined).length
  t.diagnostic(`${passages.length} passages, ${queued} of them seen in a queue`)
  assert.deepEqual(failures, [])
  assert.deepEqual(verify(passages), [])
  assert.deepEqual(left, [], 'no claim is left behind')
  assert.ok(queued > 0, 'the order of the queues was observed')
}
