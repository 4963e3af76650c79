import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import { inspect, isDeepStrictEqual } from 'node:util'
import type { Lock } from '../client/primitives/locks/lock.js'
import { NotFencedError, TestClusterError } from './errors.js'
import { describePoint, type FencedWork, PausedWork, type Point } from './paused-work.js'
import { ChangingParts } from './resource-parts.js'
import type { TestCluster } from './test-cluster.js'
import { testCluster } from './virtual-cluster.js'

/** The resource that must refuse late writes. */
export interface GuardedResource {
  /** Returns or resolves with the state that the work changes. `structuredClone` must be able to copy it. */
  readonly read: () => unknown
  /** The name of the lock. 'fenced' by default. */
  readonly name?: string
}

/** Captured at load time, because tests may fake the timers. */
const { setTimeout, clearTimeout } = timers
const realNow = performance.now.bind(performance)

/**
 * A holder counts as blocked by the other holder's row lock if it takes this long plus ten times the work's
 * usual duration.
 */
const BLOCKED_MS = 250
/** How often a lost update must be seen before it is reported, because values can be equal by chance. */
const CONFIRMATIONS = 3

/**
 * Checks that a late write is either refused or seen by the next holder. It freezes a holder at each point of
 * the work: the start, each use of a guard, and each freeze point. When its session has expired, the holder
 * continues, unaware of the loss: once after two later holders have done the work, and once at each point of
 * the next holder's work. Tokens begin at 1, so the resource must not remember the tokens of another test.
 *
 * Rejects with a `NotFencedError` if a late write succeeds after a later holder's write, or is overwritten by
 * it. Rejects with a `TestClusterError` if a rightful holder's write changes nothing, and with whatever its
 * work throws. The late holder may throw anything.
 */
export async function provesFenced(work: FencedWork, guarded: GuardedResource): Promise<void> {
  if (typeof work !== 'function' || typeof guarded?.read !== 'function')
    throw new TestClusterError(
      'give the write, and a way to see its effect: provesFenced((lock) => …, { read: () => … })',
    )
  await using cluster = await testCluster({ nodes: 1 })
  const trial = new FencingTrial(cluster, work, guarded)
  const points = await trial.writeInTime()
  for (const frozen of points) await trial.writeLate(frozen)
  // Skip the next holder's start, at which it has read nothing yet.
  for (const frozen of points) for (const next of points.slice(1)) await trial.writeDuring(frozen, next)
  // Check that a rightful write still has an effect. If not, a late write could have gone unnoticed.
  await trial.writeInTime()
}

class FencingTrial {
  readonly #parts = new ChangingParts()
  #usualMs = Number.POSITIVE_INFINITY

  constructor(
    readonly cluster: TestCluster,
    readonly work: FencedWork,
    readonly guarded: GuardedResource,
  ) {}

  /** Runs the work as a rightful holder, and resolves with the points that it passed. */
  async writeInTime(): Promise<Point[]> {
    await using lock = await this.#lock()
    const before = await this.#read()
    const beganMs = realNow()
    const { ended, passed } = new PausedWork(this.work, lock)
    await ended
    this.#usualMs = Math.min(this.#usualMs, realNow() - beganMs)
    const after = await this.#read()
    this.#parts.learn(before, after)
    if (!isDeepStrictEqual(after, before)) return passed
    throw new TestClusterError(
      `read() returns ${inspect(before)} before and after the work of a rightful holder (token ${lock.token}), so a late write could not be seen. Make each call change the resource, and clear the tokens that it has from other tests`,
    )
  }

  /** Resumes a frozen holder after later holders have finished, and checks that it changes nothing. */
  async writeLate(frozen: Point): Promise<void> {
    await using late = await this.#freezeAt(frozen)
    if (late === undefined) return
    // Write twice. After one write, the late holder might compute the same result from the same old state,
    // and go unnoticed.
    await this.writeInTime()
    await this.writeInTime()
    const expected = await this.#read()
    await late.finish()
    const actual = await this.#read()
    if (isDeepStrictEqual(actual, expected)) return
    throw new NotFencedError(
      `a late write went through: a holder that was frozen ${describePoint(frozen)} changed the resource from ${inspect(expected)} to ${inspect(actual)} after the next holder had written. Let the resource check lock.token atomically with the write; lockkeeper/guards does that`,
    )
  }

  /**
   * Resumes a frozen holder while the next holder is at `next`. The late write may succeed, but must then not
   * be overwritten.
   */
  async writeDuring(frozen: Point, next: Point): Promise<void> {
    let states: unknown[] | undefined
    for (let round = 0; round < CONFIRMATIONS; round++) {
      states = await this.#interleave(frozen, next)
      if (states === undefined || !this.#parts.showLostUpdate(states[0], states[1], states[2])) return
    }
    const [before, afterLate, afterNext] = states!.map((state) => inspect(state))
    throw new NotFencedError(
      `an update was lost: a holder that was frozen ${describePoint(frozen)} changed the resource from ${before} to ${afterLate} while the next holder was ${describePoint(next)}, which then left ${afterNext}. Store the token before the first read; with a guard, read inside guard.transaction()`,
    )
  }

  /**
   * Resolves with three states of the resource: before the late write, after it, and after the next holder's
   * write. Resolves with undefined if one holder blocks the other.
   */
  async #interleave(frozen: Point, point: Point): Promise<unknown[] | undefined> {
    await using late = await this.#freezeAt(frozen)
    if (late === undefined) return undefined
    await using lock = await this.#lock()
    const next = new PausedWork(this.work, lock, point)
    let states: unknown[] | undefined
    try {
      if (await this.#unlessBlocked(next.stopped))
        states = await this.#unlessBlocked(this.#readAround(late.finish))
      // Wait, so that the two holders cannot write the same timestamp.
      if (states !== undefined) await new Promise((resolve) => setTimeout(resolve, 2))
    } finally {
      next.resume()
      await Promise.all([late.finish(), next.ended])
    }
    return states && [...states, await this.#read()]
  }

  async #readAround(action: () => Promise<void>): Promise<unknown[]> {
    const before = await this.#read()
    await action()
    return [before, await this.#read()]
  }

  /**
   * Resolves with a holder that is frozen at `point` and has lost its session, or with undefined if `point`
   * is a guard that this run did not reach.
   */
  async #freezeAt(point: Point): Promise<(AsyncDisposable & { finish(): Promise<void> }) | undefined> {
    const lock = await this.#lock()
    const { stopped, ended, resume } = new PausedWork(this.work, lock, point)
    if (!(await stopped)) {
      await ended
      await lock.release()
      if (point.kind === 'guard') return undefined
      throw new TestClusterError(
        `the work did not reach freeze point ${point.number} again; pass the same points in each call`,
      )
    }
    this.cluster.freeze(lock)
    await this.cluster.expire(lock)
    const finish = (): Promise<void> => {
      resume()
      return ended.catch(() => undefined)
    }
    return { finish, [Symbol.asyncDispose]: finish }
  }

  async #unlessBlocked<T>(promise: Promise<T>): Promise<T | undefined> {
    let timer: NodeJS.Timeout | undefined
    const blocked = new Promise<undefined>((resolve) => {
      timer = setTimeout(() => resolve(undefined), BLOCKED_MS + 10 * this.#usualMs)
    })
    return await Promise.race([promise, blocked]).finally(() => clearTimeout(timer))
  }

  async #lock(): Promise<Lock> {
    const keeper = await this.cluster.connect()
    return await keeper.lock(this.guarded.name ?? 'fenced')
  }

  /** Returns a copy, because an in-memory resource changes in place. */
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
