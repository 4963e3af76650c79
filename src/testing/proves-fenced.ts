import { inspect, isDeepStrictEqual } from 'node:util'
import type { Lock } from '../client/primitives/lock.js'
import { NotFencedError, TestClusterError } from './errors.js'
import type { TestCluster } from './test-cluster.js'
import { testCluster } from './virtual-cluster.js'

/**
 * Writes to the resource under the lock, and does not release it. Each call must change the resource: increment a number, append a row, or
 * write `lock.token`. `await freezePoint()` marks a further place at which to freeze the holder, such as between a check and the write.
 */
export type FencedWork = (lock: Lock, freezePoint: () => Promise<void>) => unknown

/** The resource that is to refuse late writes. */
export interface GuardedResource {
  /** Returns, or resolves with, what the work changes: anything that `structuredClone` can copy. */
  readonly read: () => unknown
  /** The name of the lock. 'fenced' by default. */
  readonly name?: string
}

/**
 * Checks that a late write is refused. It freezes a holder until its session has expired, lets two later holders do the work, and then lets the
 * first one continue, unaware of its loss. It does so before the work, and again at each freeze point. Tokens begin at 1, so the resource must
 * not remember those of another test.
 *
 * Rejects with a `NotFencedError` if a late write changes the resource; with a `TestClusterError` if the write of a rightful holder does
 * not, because that proves nothing; and with what the work of a rightful holder throws. The late holder may throw anything.
 */
export async function provesFenced(work: FencedWork, guarded: GuardedResource): Promise<void> {
  if (typeof work !== 'function' || typeof guarded?.read !== 'function')
    throw new TestClusterError(
      'give the write, and a way to see its effect: provesFenced((lock) => …, { read: () => … })',
    )
  await using cluster = await testCluster({ nodes: 1 })
  const trial = new FencingTrial(cluster, work, guarded)
  const freezePoints = await trial.writeInTime()
  for (let point = 0; point <= freezePoints; point++) await trial.writeLate(point)
  // Otherwise the last late write may have had no effect only because there was nothing left to change.
  await trial.writeInTime()
}

class FencingTrial {
  constructor(
    readonly cluster: TestCluster,
    readonly work: FencedWork,
    readonly guarded: GuardedResource,
  ) {}

  /** Resolves with the number of freeze points that the work has passed. */
  async writeInTime(): Promise<number> {
    await using lock = await this.#lock()
    const before = await this.#read()
    let passed = 0
    await this.work(lock, async () => void passed++)
    if (!isDeepStrictEqual(await this.#read(), before)) return passed
    throw new TestClusterError(
      `read() returns ${inspect(before)} before and after the work of a rightful holder (token ${lock.token}), so a late write could not be seen. Make each call change the resource, and clear the tokens that it has from other tests`,
    )
  }

  /** Point 0 is before the work. */
  async writeLate(point: number): Promise<void> {
    const lock = await this.#lock()
    let takeover: Promise<unknown> | undefined
    let passed = 0
    const freezePoint = async (): Promise<void> => {
      if (passed++ === point) takeover = this.#takeOver(lock)
      await takeover
    }
    try {
      await freezePoint()
      await this.work(lock, freezePoint)
    } catch (error) {
      // A guard may refuse with any error. That of a failed takeover is thrown below.
      if (takeover === undefined) throw error
    }
    if (takeover === undefined)
      throw new TestClusterError(
        `the work did not reach freeze point ${point} again; pass the same points in each call`,
      )
    const expected = await takeover
    const actual = await this.#read()
    if (isDeepStrictEqual(actual, expected)) return
    const where = point === 0 ? 'before its work' : `at freeze point ${point}`
    throw new NotFencedError(
      `a late write went through: a holder that was frozen ${where} changed the resource from ${inspect(expected)} to ${inspect(actual)} after the next holder had written. Let the resource check lock.token atomically with the write; lockkeeper/guards does that`,
    )
  }

  /** Resolves with the resource as the next holders leave it. */
  async #takeOver(lock: Lock): Promise<unknown> {
    this.cluster.freeze(lock)
    await this.cluster.expire(lock)
    // Twice: a late holder that has read the same state as the next one also writes the same value, which would look like no write.
    await this.writeInTime()
    await this.writeInTime()
    return await this.#read()
  }

  async #lock(): Promise<Lock> {
    const keeper = await this.cluster.connect()
    return await keeper.lock(this.guarded.name ?? 'fenced')
  }

  /** A copy: a resource in memory changes in place. */
  async #read(): Promise<unknown> {
    const value = await this.guarded.read()
    try {
      return structuredClone(value)
    } catch (cause) {
      throw new TestClusterError(
        "the result of read() can't be copied; return plain data, such as the rows of a query",
        { cause },
      )
    }
  }
}
