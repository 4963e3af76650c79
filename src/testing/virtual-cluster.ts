import { isDate } from 'node:util/types'
import { connectWith } from '../client/connect.js'
import type { Held } from '../client/handles/held.js'
import type { Keeper } from '../client/keeper.js'
import { type ConnectOptions, durationMs } from '../client/options.js'
import { shutdownOf } from '../client/shutdown/closing-keeper.js'
import type { Duration } from '../client/time/durations.js'
import { ClientHost } from './client-host.js'
import { TestClusterError } from './errors.js'
import { addressOf } from './simulated/client-network.js'
import { Random } from './simulated/random.js'
import type { ClientOrClaim, TestCluster, TestClusterOptions } from './test-cluster.js'
import { TestNodes } from './test-nodes.js'
import { VirtualTime } from './virtual-time.js'

/** The longest wait for something that should take only seconds. */
const LIMIT_MS = 5 * 60_000
/** Enough time for a few requests to complete. */
const REQUESTS_MS = 10
/** Enough time for dropped packets to be resent, and for clients to try another node. */
const RECOVERY_MS = 500

/**
 * Starts a cluster in this process, and resolves when it has a leader. Rejects with a `TestClusterError` for
 * an invalid option.
 */
export async function testCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const {
    seed = 1,
    nodes = 3,
    now = new Date('2026-01-01T00:00:00Z'),
    tokensFromClock = false,
    ...others
  } = options
  const [unknown] = Object.keys(others)
  if (unknown !== undefined)
    throw new TestClusterError(`unknown option ${unknown}; give seed, nodes, now or tokensFromClock`)
  if (!Number.isSafeInteger(seed)) throw new TestClusterError(`seed is ${seed}; give a whole number`)
  if (![1, 3, 5].includes(nodes)) throw new TestClusterError(`nodes is ${nodes}; give 1, 3 or 5`)
  if (!isDate(now) || !(now.getTime() >= 0))
    throw new TestClusterError(`now is ${now}; give a Date from 1970 on`)
  if (typeof tokensFromClock !== 'boolean')
    throw new TestClusterError(`tokensFromClock is ${tokensFromClock}; give true or false`)
  const cluster = new VirtualCluster({ seed, nodes, now, tokensFromClock })
  await cluster.start()
  return cluster
}

class VirtualCluster implements TestCluster {
  readonly #time = new VirtualTime()
  readonly #nodes: TestNodes
  readonly #hosts = new Map<Keeper, ClientHost>()
  /** The keeper that was granted each token. */
  readonly #holders = new Map<number, Keeper>()
  #clientCount = 0
  #closing: Promise<void> | undefined
  /** When the cluster became ready. The wall clock stands still until then. */
  #readyAtMs = Number.POSITIVE_INFINITY

  constructor({ seed, nodes, now, tokensFromClock }: Required<TestClusterOptions>) {
    const { world } = this.#time
    const firstMs = now.getTime()
    const wallMs = (): number => firstMs + Math.floor(Math.max(0, world.nowMs - this.#readyAtMs))
    this.#nodes = new TestNodes(nodes, this.#time, new Random(seed), wallMs, tokensFromClock)
  }

  get now(): Date {
    return new Date(this.#nodes.wallMs())
  }

  async start(): Promise<void> {
    await this.#nodes.start()
    await this.#leader()
    this.#readyAtMs = this.#time.world.nowMs
  }

  async connect(options: ConnectOptions = {}): Promise<Keeper> {
    const label = `client-${++this.#clientCount}`
    const host = new ClientHost(label, this.#nodes)
    const connecting = connectWith(host.ports, this.#nodes.ids.map(addressOf), { label, ...options })
    const keeper = await this.#time.untilSettled('a connection', LIMIT_MS, connecting)
    this.#hosts.set(keeper, host)
    keeper.onAcquire(({ held }) => held && this.#holders.set(held.token, keeper))
    // Make `close` end the client's faults, so that a test that fails during a fault does not hang in its
    // clean-up.
    const close = keeper.close.bind(keeper)
    let closing: Promise<void> | undefined
    keeper.close = (closeOptions) => {
      // With a grace period, let the test advance time. Otherwise the period could run out before the test's
      // real work is done.
      if (closeOptions?.finishMs || closeOptions?.waitMs) return close(closeOptions)
      host.thaw()
      host.reconnect()
      closing ??= this.#time.untilSettled('a client to close', LIMIT_MS, close(closeOptions))
      return closing
    }
    return keeper
  }

  async advance(duration: Duration): Promise<void> {
    await this.#time.pass(durationMs('the duration', duration))
  }

  async advanceUntil<T>(promise: PromiseLike<T>, limit: Duration = LIMIT_MS): Promise<T> {
    if (typeof promise?.then !== 'function')
      throw new TestClusterError('advanceUntil() takes a promise, such as keeper.lock(name), without await')
    const what = 'the promise; check who holds what it waits for, or give a greater limit'
    return await this.#time.untilSettled(what, durationMs('the limit', limit), promise)
  }

  async expire(claim: Pick<Held, 'token'>): Promise<void> {
    const host = this.#hostOf(claim)
    const { token } = claim
    await this.#leader()
    if (!this.#nodes.isGranted(token))
      throw new TestClusterError(
        `token ${token} is not held; give a claim that has not been released or lost`,
      )
    const { ttlMs } = this.#holders.get(token)!.session
    const delayMs = this.#nodes.onceDelayMs(token)
    const wasCutOff = host.isCutOff
    host.cutOff()
    await this.#time.until('the session to expire', ttlMs + LIMIT_MS, () => !this.#nodes.isGranted(token))
    await this.#time.pass(delayMs)
    if (!wasCutOff) host.reconnect()
    await this.#time.pass(RECOVERY_MS)
  }

  freeze(holder: ClientOrClaim): void {
    this.#hostOf(holder).freeze()
  }

  async thaw(holder: ClientOrClaim): Promise<void> {
    this.#hostOf(holder).thaw()
    await this.#time.pass(REQUESTS_MS)
  }

  cutOff(client: ClientOrClaim): void {
    this.#hostOf(client).cutOff()
  }

  async reconnect(client: ClientOrClaim): Promise<void> {
    this.#hostOf(client).reconnect()
    await this.#time.pass(RECOVERY_MS)
  }

  async killLeader(): Promise<number> {
    const leader = await this.#leader()
    this.#nodes.kill(leader)
    if (this.#nodes.hasMajority) await this.#recover()
    return leader
  }

  async restartNodes(): Promise<void> {
    await this.#nodes.start()
    await this.#recover()
  }

  close(): Promise<void> {
    this.#closing ??= this.#tearDown()
    return this.#closing
  }

  async #tearDown(): Promise<void> {
    await Promise.all(
      [...this.#hosts].map(async ([keeper, host]) => {
        await keeper.close({ waitFor: 'work' })
        // End the faults again, in case the test injected one after closing this keeper.
        host.thaw()
        host.reconnect()
        await this.#time.untilSettled('a client to close', LIMIT_MS, shutdownOf(keeper)!.end())
      }),
    )
    this.#time.stop(new TestClusterError('this test cluster is closed; start another one with testCluster()'))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #leader(): Promise<number> {
    if (!this.#nodes.hasMajority)
      throw new TestClusterError(
        'there is no leader, because most nodes are killed; call restartNodes() first',
      )
    await this.#time.until('a leader', LIMIT_MS, () => this.#nodes.leader !== undefined)
    return this.#nodes.leader!
  }

  async #recover(): Promise<void> {
    await this.#leader()
    await this.#time.pass(RECOVERY_MS)
  }

  #hostOf(client: ClientOrClaim): ClientHost {
    const keeper = this.#holders.get((client as Held | undefined)?.token ?? 0) ?? (client as Keeper)
    const host = this.#hosts.get(keeper)
    if (host !== undefined) return host
    throw new TestClusterError(
      'unknown client; give a keeper from connect() of this cluster, or a claim that it has acquired',
    )
  }
}
