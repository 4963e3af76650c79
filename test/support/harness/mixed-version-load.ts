import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { Keeper } from '../../../src/client/index.js'
import { WireClient } from '../../compatibility/etcd/wire-client.js'
import { RawRedisClient } from '../../unit/gateway/redis/raw-client.js'
import { eventually } from './eventually.js'

const WITHIN_MS = 60_000
const NAME = 'contended'

/** Native, Redis and etcd clients that take turns on one lock. Each failure and each broken promise ends it. */
export class MixedVersionLoad {
  readonly #cluster: LocalCluster
  readonly #cycles: number[]
  readonly #ended: Promise<unknown>
  /** The node of the Redis and etcd clients, which don't move by themselves. */
  #node = 1
  #lastToken = 0
  #isHeld = false
  #isStopped = false

  constructor(cluster: LocalCluster, keepers: readonly Keeper[]) {
    this.#cluster = cluster
    const workers = [
      ...keepers.map((keeper) => () => this.#native(keeper)),
      () => this.#redis(),
      () => this.#etcd(),
    ]
    this.#cycles = workers.map(() => 0)
    this.#ended = Promise.all(
      workers.map(async (cycle, k) => {
        while (!this.#isStopped) {
          await cycle()
          this.#cycles[k]!++
          // A Redis client does not queue: it needs a moment in which nobody waits.
          await sleep(100)
          while (!this.#isStopped && this.#cycles[k]! > Math.min(...this.#cycles)) await sleep(10)
        }
      }),
    )
    // It is reported by `continues`, or at the end.
    this.#ended.catch(() => {
      this.#isStopped = true
    })
  }

  /** Resolves when every client has begun and finished another cycle. */
  async continues(): Promise<void> {
    const wanted = Math.max(...this.#cycles) + 2
    const hasAdvanced = () => Math.min(...this.#cycles) >= wanted || undefined
    await Promise.race([this.#ended, eventually('the load continues', WITHIN_MS, hasAdvanced)])
  }

  /** Moves the Redis and etcd clients away from a node that is about to stop. */
  async avoid(node: number): Promise<void> {
    this.#node = (node % this.#cluster.nodes.length) + 1
    await this.continues()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    await this.#ended
  }

  async #hold(token: number): Promise<number> {
    assert.ok(!this.#isHeld && token > this.#lastToken, `token ${token} after ${this.#lastToken}`)
    this.#isHeld = true
    this.#lastToken = token
    await sleep(20)
    this.#isHeld = false
    return token
  }

  async #native(keeper: Keeper): Promise<void> {
    const token = await keeper.withLock(NAME, ({ token }) => this.#hold(token))
    for (const result of ['first', 'second'])
      assert.equal(await keeper.once(`job/${token}`, () => result, { ttl: '1h' }), 'first')
  }

  async #redis(): Promise<void> {
    using client = await RawRedisClient.connect(this.#cluster.redisAddresses[this.#node - 1]!)
    const take = () => client.line(`SET ${NAME} mine NX PX 60000`)
    for (let reply = await take(); reply !== '+OK'; reply = await take()) {
      assert.equal(reply, '$-1')
      await sleep(20)
    }
    await this.#hold(Number((await client.line(`FENCE ${NAME} mine`)).slice(1)))
    assert.equal(await client.line(`DELEX ${NAME} IFEQ mine`), ':1')
  }

  async #etcd(): Promise<void> {
    using client = new WireClient(this.#cluster.clientAddress(this.#node))
    const { key, header } = await client.lock(NAME, await client.grant())
    await this.#hold(Number(header!.revision))
    assert.equal(await client.delete(key.toString()), 1)
  }
}
